import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;

/**
 * Runs the CREATE TABLE in the given file, and prints the changelog of the table `changes`. Each
 * line is a JSON array of the kind of change and the values of the row as text.
 */
public class ReadChanges {
  static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss.SSSSSS").withZone(ZoneOffset.UTC);

  public static void main(String[] args) throws Exception {
    var flink = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
    flink.getConfig().set("parallelism.default", "1");
    flink.getConfig().set("table.local-time-zone", "UTC");
    for (var part : List.of("jobmanager.bind-host", "taskmanager.bind-host", "rest.bind-address")) {
      flink.getConfig().set(part, "127.0.0.1");
    }
    flink.executeSql(Files.readString(Path.of(args[0])));
    var json = new ObjectMapper();
    try (var rows = flink.executeSql("SELECT * FROM changes").collect()) {
      while (rows.hasNext()) {
        Row row = rows.next();
        System.out.write(json.writeValueAsBytes(List.of(row.getKind().shortString(), texts(row))));
        System.out.println();
      }
    }
  }

  static List<String> texts(Row row) {
    return IntStream.range(0, row.getArity()).mapToObj(at -> text(row.getField(at))).toList();
  }

  static String text(Object value) {
    if (value == null) return null;
    if (value instanceof byte[] bytes) return HexFormat.of().withUpperCase().formatHex(bytes);
    if (value instanceof BigDecimal decimal) return decimal.toPlainString();
    if (value instanceof Float number) return Double.toString(number);
    if (value instanceof Instant time) return TIME.format(time);
    if (value instanceof LocalDateTime time) return TIME.format(time);
    if (value instanceof Object[] items) return Arrays.toString(items);
    if (value instanceof Row row) return String.join(" ", texts(row));
    return value.toString();
  }
}
