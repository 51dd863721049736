SET @PREV_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT;
SET @PREV_CHARACTER_SET_RESULTS=@@CHARACTER_SET_RESULTS;
SET @PREV_COLLATION_CONNECTION=@@COLLATION_CONNECTION;
SET character_set_client = ;
SET character_set_results = ;
SET collation_connection = utf8mb4;
DROP FUNCTION IF EXISTS `double_of`;
CREATE DEFINER=`root`@`localhost` FUNCTION `double_of`(a INT) RETURNS int
    DETERMINISTIC
RETURN a * 2;
SET character_set_client = @PREV_CHARACTER_SET_CLIENT;
SET character_set_results = @PREV_CHARACTER_SET_RESULTS;
SET collation_connection = @PREV_COLLATION_CONNECTION;
SET @PREV_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT;
SET @PREV_CHARACTER_SET_RESULTS=@@CHARACTER_SET_RESULTS;
SET @PREV_COLLATION_CONNECTION=@@COLLATION_CONNECTION;
SET character_set_client = ;
SET character_set_results = ;
SET collation_connection = utf8mb4;
DROP PROCEDURE IF EXISTS `add_order`;
CREATE DEFINER=`root`@`localhost` PROCEDURE `add_order`(number INT)
BEGIN
  INSERT INTO orders (id, note) VALUES (number, 'new'); 
END;
SET character_set_client = @PREV_CHARACTER_SET_CLIENT;
SET character_set_results = @PREV_CHARACTER_SET_RESULTS;
SET collation_connection = @PREV_COLLATION_CONNECTION;
