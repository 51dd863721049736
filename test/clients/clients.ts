import { join } from 'node:path';

/** A client library or program with its defaults. All speak the protocol of `session.ts`. */
export interface Client {
  readonly name: string;
  /** Debian packages; the first one has the client's version. */
  readonly debian?: readonly string[];
  /** An npm package, which is installed separately. */
  readonly npm?: {
    readonly name: string;
    /** What is installed under that name. The default is the newest release. */
    readonly source?: string;
    /** Other packages that it needs but does not depend on. */
    readonly companions?: readonly string[];
  };
  /** Run once before all sessions. */
  readonly build?: readonly string[];
  /** Host, port, user, password and database are appended as arguments. */
  readonly command: readonly string[];
}

export interface ClientPaths {
  /** The `mysql` client of the server's installation; empty if there is none. */
  readonly mysqlCommand: readonly string[];
  /** The directory whose `node_modules` has the installed npm packages. */
  readonly npmDirectory: string;
  /** The directory for compiler output. */
  readonly buildDirectory: string;
}

const here: string = import.meta.dirname;
/** The system's Python, which has the distribution's packages. */
const python = ['/usr/bin/python3', join(here, 'python.py')];
const commandLine = [process.execPath, join(here, 'command-line.ts')];
const javascript = [process.execPath, join(here, 'javascript.ts')];
const jar = '/usr/share/java/mariadb-java-client.jar';

/** A new language is one file beside this one, and an entry here. */
export function allClients({
  mysqlCommand,
  npmDirectory,
  buildDirectory,
}: ClientPaths): readonly Client[] {
  const java = ['java', '-cp', `${jar}:${buildDirectory}`, 'Jdbc'];
  const jdbc = {
    debian: ['libmariadb-java', 'default-jdk-headless'],
    build: ['javac', '-encoding', 'UTF-8', '-d', buildDirectory, join(here, 'jdbc.java')],
  };
  const go = join(buildDirectory, 'go');
  const goPath = ['env', 'GO111MODULE=off', 'GOPATH=/usr/share/gocode'];
  const keyOption = '{"allowPublicKeyRetrieval":true}';
  return [
    { name: 'mysql', command: [...commandLine, ...mysqlCommand] },
    { name: 'mariadb', debian: ['mariadb-client'], command: [...commandLine, 'mariadb'] },
    {
      name: 'mysql2, before it needed an option',
      npm: { name: 'mysql2-3.24', source: 'npm:mysql2@3.24.6' },
      command: [...javascript, npmDirectory, 'mysql2-3.24/promise', '{}'],
    },
    {
      name: 'mysql2',
      npm: { name: 'mysql2' },
      command: [...javascript, npmDirectory, 'mysql2/promise', '{}'],
    },
    {
      name: 'mysql2, with its option',
      npm: { name: 'mysql2' },
      command: [...javascript, npmDirectory, 'mysql2/promise', keyOption],
    },
    {
      name: 'mariadb (npm)',
      npm: { name: 'mariadb' },
      command: [...javascript, npmDirectory, 'mariadb', '{}'],
    },
    {
      name: 'mariadb (npm), with its option',
      npm: { name: 'mariadb' },
      command: [...javascript, npmDirectory, 'mariadb', keyOption],
    },
    {
      name: 'PyMySQL',
      debian: ['python3-pymysql', 'python3-sqlalchemy'],
      command: [...python, 'pymysql'],
    },
    {
      name: 'mysqlclient',
      debian: ['python3-mysqldb', 'python3-sqlalchemy'],
      command: [...python, 'MySQLdb'],
    },
    {
      name: 'Connector/Python',
      debian: ['python3-mysql.connector', 'python3-sqlalchemy'],
      command: [...python, 'mysql.connector'],
    },
    {
      name: 'PHP mysqli',
      debian: ['php-mysql', 'php-cli'],
      command: ['php', join(here, 'mysqli.php')],
    },
    { name: 'PHP PDO', debian: ['php-mysql', 'php-cli'], command: ['php', join(here, 'pdo.php')] },
    {
      name: 'Go',
      debian: ['golang-github-go-sql-driver-mysql-dev', 'golang-go'],
      build: [...goPath, 'go', 'build', '-o', go, join(here, 'go.go')],
      command: [go],
    },
    { name: 'MariaDB Connector/J', ...jdbc, command: [...java, ''] },
    {
      name: 'MariaDB Connector/J, with its option',
      ...jdbc,
      command: [...java, '?allowPublicKeyRetrieval=true'],
    },
    { name: 'Ruby mysql2', debian: ['ruby-mysql2'], command: ['ruby', join(here, 'ruby.rb')] },
    {
      name: 'DBD::mysql',
      debian: ['libdbd-mysql-perl'],
      command: ['perl', join(here, 'perl.pl'), 'mysql'],
    },
    {
      name: 'DBD::MariaDB',
      debian: ['libdbd-mariadb-perl'],
      command: ['perl', join(here, 'perl.pl'), 'MariaDB'],
    },
  ];
}
