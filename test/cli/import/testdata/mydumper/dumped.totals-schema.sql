/*!40101 SET NAMES binary*/;
CREATE TABLE `totals`(
`n` int
)ENGINE=MyISAM;
