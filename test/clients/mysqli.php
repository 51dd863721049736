<?php
// mysqli.php HOST PORT USER PASSWORD DATABASE
[, $host, $port, $user, $password, $database] = $argv;
$parameters = [null, '12345678901234.5678', '2028-02-29 13:14:15', '🐬', "\x00\xff"];

/** As pools do it: a session that is gone is not an error, but any other answer is. */
function isAlive(?mysqli $pooled): bool
{
    try {
        return $pooled?->ping() ?? false;
    } catch (mysqli_sql_exception $error) {
        if (in_array($error->getCode(), [2006, 2013])) return false;
        throw $error;
    }
}

$session = $pooled = null;
while (($line = fgets(STDIN)) !== false) {
    $statement = rtrim($line, "\n");
    try {
        if ($statement === '') {
            [$pooled, $session] = [$session, null];
        } else {
            $session ??= isAlive($pooled)
                ? $pooled
                : new mysqli($host, $user, $password, $database, (int) $port);
            $result = str_contains($statement, '?')
                ? $session->execute_query($statement, $parameters)
                : $session->query($statement);
            foreach (is_bool($result) ? [] : $result->fetch_all() as $row) echo implode("\t", $row), "\n";
        }
    } catch (mysqli_sql_exception $error) {
        echo "error {$error->getCode()} {$error->getSqlState()} {$error->getMessage()}\n";
    }
    echo "end\n";
}
