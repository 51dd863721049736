import com.zaxxer.hikari.HikariDataSource;
import java.sql.*;

/** hikari-pool.java PORT PASSWORD NAME. application.ts has the output. */
class HikariPool {
  static volatile boolean isStopped = false;

  public static void main(String[] given) throws Exception {
    HikariDataSource pool = new HikariDataSource();
    pool.setJdbcUrl("jdbc:mariadb://127.0.0.1:" + given[0] + "/pools");
    pool.setUsername("app");
    pool.setPassword(given[1]);
    Thread[] threads = new Thread[3];
    for (int i = 0; i < threads.length; i++) {
      String name = given[2] + "-" + i;
      threads[i] = new Thread(() -> work(pool, name));
      threads[i].start();
    }
    System.in.read();
    isStopped = true;
    for (Thread thread : threads) thread.join();
    pool.close();
  }

  static void work(HikariDataSource pool, String name) {
    for (int number = 0; !isStopped; number++) {
      System.out.println(request(pool, name + "-" + number));
      java.util.concurrent.locks.LockSupport.parkNanos(50_000_000);
    }
  }

  static String request(HikariDataSource pool, String id) {
    String step = "before-commit";
    try (Connection connection = pool.getConnection()) {
      run(connection, "SELECT id FROM t WHERE id = ?", id);
      connection.setAutoCommit(false);
      run(connection, "INSERT INTO t VALUES (?)", id);
      step = "in-commit";
      connection.commit();
      step = "committed";
    } catch (SQLException error) {
      String line = step + " " + id + " " + String.valueOf(error.getMessage()).replace('\n', ' ');
      if (!step.equals("committed")) return line;
      // The pool turns autocommit on again when it takes a connection back, and that can fail.
      System.err.println(line);
    }
    return "ok " + id;
  }

  static void run(Connection connection, String sql, String id) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setString(1, id);
      statement.execute();
    }
  }
}
