<?php
// pdo.php HOST PORT USER PASSWORD DATABASE
[, $host, $port, $user, $password, $database] = $argv;
$parameters = [null, '12345678901234.5678', '2028-02-29 13:14:15', '🐬', "\x00\xff"];

/** PDO has no ping. A session that is gone is not an error, but any other answer is. */
function isAlive(?PDO $pooled): bool
{
    try {
        return $pooled?->query('SELECT 1')->fetchAll() !== null;
    } catch (PDOException $error) {
        if (in_array($error->errorInfo[1], [2006, 2013])) return false;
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
                : new PDO("mysql:host=$host;port=$port;dbname=$database", $user, $password);
            $result = $session->prepare($statement);
            $result->execute(str_contains($statement, '?') ? $parameters : []);
            foreach ($result->fetchAll(PDO::FETCH_NUM) as $row) echo implode("\t", $row), "\n";
        }
    } catch (PDOException $error) {
        echo "error {$error->getMessage()}\n";
    }
    echo "end\n";
}
