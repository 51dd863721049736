# ActiveRecord: active-record.rb HOST PORT USER PASSWORD DATABASE
require 'logger'
require 'active_record'

login = %i[host port username password database].zip(ARGV).to_h
ActiveRecord::Base.establish_connection(adapter: 'mysql2', **login)
ActiveRecord::Migration.verbose = false
$stdout.sync = true

# ActiveRecord has no method that drops a primary key: its guide says to use `execute`.
STAGES = {
  'create' => proc do
    create_table :item, id: false do |table|
      table.string :sku, limit: 20, null: false
      table.integer :shop, null: false
    end
  end,
  'add' => proc { add_column :item, :id, :integer, primary_key: true, auto_increment: true },
  'widen' => proc { change_column :item, :id, :bigint, auto_increment: true },
  'replace' => proc do
    remove_column :item, :id
    change_column :item, :sku, :string, limit: 20, primary_key: true
  end,
  'extend' => proc do
    execute 'ALTER TABLE item DROP PRIMARY KEY'
    execute 'ALTER TABLE item ADD PRIMARY KEY (sku, shop)'
  end,
  'drop' => proc { execute 'ALTER TABLE item DROP PRIMARY KEY' }
}.freeze

$stdin.each_line(chomp: true) do |stage|
  migration = Class.new(ActiveRecord::Migration::Current) { define_method(:up, &STAGES.fetch(stage)) }
  migration.new(stage).migrate(:up)
rescue StandardError => e
  puts "error #{e.message}"
ensure
  puts 'end'
end
