-- Exactly once by an idempotency key: see docs/developing/exactly-once.md.
--
-- Install it with `binraft install-once SCHEMA`, or on any MySQL with `mysql SCHEMA < once.sql`.
-- Running it again changes nothing.

DELIMITER //

-- Keys are bytes, because a text column would take 'a' and 'A' for the same key.
CREATE TABLE IF NOT EXISTS once_keys (
  id VARBINARY(128) NOT NULL PRIMARY KEY,
  used_at DATETIME(3) NOT NULL COMMENT 'UTC',
  result JSON NULL,
  KEY (used_at)
) ENGINE = InnoDB COMMENT 'binraft: idempotency keys'
//

-- One row for each call of once_forget. A period has the keys that are dated up to an hour before
-- its call, and that no earlier period has.
CREATE TABLE IF NOT EXISTS once_periods (
  called_at DATETIME(3) NOT NULL PRIMARY KEY COMMENT 'UTC',
  counted_ms BIGINT NOT NULL COMMENT 'the time that had been counted when the keys were summed',
  key_sum DECIMAL(30) NOT NULL,
  KEY (counted_ms)
) ENGINE = InnoDB COMMENT 'binraft: the age of idempotency keys'
//

-- Claims a key for the current transaction. The key then commits or rolls back with the work.
--
-- The savepoint can be released only inside a transaction. Outside of one, the key would commit
-- without the work. After any other error the session is left in a read-only transaction, so an
-- application that ignores the error cannot do the work without the key.
CREATE PROCEDURE /*!80029 IF NOT EXISTS */ once(request_key LONGBLOB)
  MODIFIES SQL DATA SQL SECURITY INVOKER COMMENT 'binraft: claims an idempotency key'
BEGIN
  BEGIN
    DECLARE EXIT HANDLER FOR 1305
      SIGNAL SQLSTATE '25000' SET MYSQL_ERRNO = 31002,
        MESSAGE_TEXT = 'ONCE_NO_TRANSACTION: start a transaction before you call once()';
    SAVEPOINT once_probe;
    RELEASE SAVEPOINT once_probe;
  END;
  BEGIN
    DECLARE EXIT HANDLER FOR 1062 BEGIN
      ROLLBACK AND NO CHAIN NO RELEASE;
      START TRANSACTION READ ONLY;
      SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 31001,
        MESSAGE_TEXT = 'ONCE_DONE: a transaction with this key has already committed';
    END;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
      ROLLBACK AND NO CHAIN NO RELEASE;
      START TRANSACTION READ ONLY;
      RESIGNAL;
    END;
    IF request_key IS NULL OR LENGTH(request_key) NOT BETWEEN 1 AND 128 THEN
      SIGNAL SQLSTATE '22023' SET MYSQL_ERRNO = 31003,
        MESSAGE_TEXT = 'ONCE_BAD_ARGUMENT: a key must have 1 to 128 bytes';
    END IF;
    INSERT INTO once_keys (id, used_at) VALUES (request_key, UTC_TIMESTAMP(3));
  END;
END
//

-- Deletes the keys that are older than so many days. With autocommit, each batch is a transaction.
--
-- No date proves a key's age, because any clock may have been wrong. So the procedure counts the time
-- between its own calls, and leaves out each step of more than two hours. It deletes the keys of a
-- period when it has counted enough time since it summed them, and the sum is still the same. If it
-- is not, a clock has dated a later key into that period, which then begins to age anew.
CREATE PROCEDURE /*!80029 IF NOT EXISTS */ once_forget(days INT)
  MODIFIES SQL DATA SQL SECURITY INVOKER COMMENT 'binraft: deletes old idempotency keys'
BEGIN
  DECLARE present DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE period, after_time, until_time DATETIME(3);
  DECLARE counted, step BIGINT;
  DECLARE found_sum DECIMAL(30);
  IF days IS NULL OR days NOT BETWEEN 1 AND 36500 THEN
    SIGNAL SQLSTATE '22023' SET MYSQL_ERRNO = 31003,
      MESSAGE_TEXT = 'ONCE_BAD_ARGUMENT: keys must be kept for 1 to 36500 days';
  END IF;

  SELECT MAX(called_at) INTO period FROM once_periods;
  SET step = TIMESTAMPDIFF(MICROSECOND, period, present) DIV 1000;
  SELECT IFNULL(MAX(counted_ms), 0) + IF(ABS(step) <= 2 * 3600000, step, 0) INTO counted
    FROM once_periods WHERE called_at = period;
  SELECT IFNULL(MAX(called_at) - INTERVAL 1 HOUR, '1000-01-01') INTO after_time
    FROM once_periods WHERE called_at < present;
  SELECT IFNULL(SUM(CRC32(id)), 0) INTO found_sum
    FROM once_keys WHERE used_at > after_time AND used_at <= present - INTERVAL 1 HOUR;
  REPLACE INTO once_periods VALUES (present, counted, found_sum);
  DELETE FROM once_periods WHERE called_at > present;

  periods: LOOP
    SELECT MIN(called_at) INTO period FROM once_periods WHERE counted_ms <= counted - days * 86400000;
    IF period IS NULL THEN LEAVE periods; END IF;
    SELECT IFNULL(MAX(called_at) - INTERVAL 1 HOUR, '1000-01-01'), period - INTERVAL 1 HOUR
      INTO after_time, until_time FROM once_periods WHERE called_at < period;
    SELECT IFNULL(SUM(CRC32(id)), 0) INTO found_sum
      FROM once_keys WHERE used_at > after_time AND used_at <= until_time FOR SHARE;
    IF EXISTS (SELECT 1 FROM once_periods WHERE called_at = period AND key_sum = found_sum) THEN
      -- The last condition stops the deletion if the clock is set back meanwhile.
      REPEAT
        DELETE FROM once_keys
          WHERE used_at > after_time AND used_at <= until_time AND UTC_TIMESTAMP(3) >= present
          ORDER BY used_at, id LIMIT 1000;
      UNTIL ROW_COUNT() < 1000 END REPEAT;
      DELETE FROM once_periods WHERE called_at = period;
    ELSE
      UPDATE once_periods SET counted_ms = counted, key_sum = found_sum WHERE called_at = period;
    END IF;
  END LOOP;

  IF EXISTS (SELECT 1 FROM once_keys WHERE used_at < present - INTERVAL days + 1 DAY) THEN
    SIGNAL SQLSTATE '01000' SET
      MESSAGE_TEXT = 'keys with old dates are kept, until hourly calls have counted so many days';
  END IF;
END
//

-- The first run is an hour away, so there is time to choose another number of days.
CREATE EVENT IF NOT EXISTS once_clean_up
  ON SCHEDULE EVERY 1 HOUR STARTS CURRENT_TIMESTAMP + INTERVAL 1 HOUR
  COMMENT 'binraft: deletes old idempotency keys'
  DO CALL once_forget(30)
//

DELIMITER ;
