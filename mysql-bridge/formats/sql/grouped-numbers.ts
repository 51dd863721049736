// MyISAM numbers each group of rows from 1 if no key begins with the AUTO_INCREMENT column, as in
// PRIMARY KEY (year, id). InnoDB cannot, so the proxy, the import and an adoption refuse the table.

export const groupedNumbersRemedy =
  'remove AUTO_INCREMENT and compute the number in the application, or add a key that begins with the column to number the whole table';

/** Why such a table cannot be brought from another server. */
export const groupedNumbersText: string = `it numbers each group of rows from 1, because no key begins with its AUTO_INCREMENT column, and InnoDB cannot do that; ${groupedNumbersRemedy}`;
