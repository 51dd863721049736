import * as fc from 'fast-check';
import { quoteName, quoteText } from '../statement.ts';
import { at, onTable, position, type Writer } from './choices.ts';
import { writableColumns } from './rows.ts';
import { texts, value } from './values.ts';

/** Views, triggers, functions and events, each with a statement that uses it where there is one. */
export const programStatements: fc.Arbitrary<Writer> = onTable(
  { form: position, column: position, write: value, text: fc.constantFrom(...texts) },
  (table, chosen) => {
    const name = quoteName(table.name);
    const writable = writableColumns(table);
    const column = at(writable.length === 0 ? table.columns : writable, chosen.column);
    const own = quoteName(column.name);
    const [written, text] = [chosen.write(column), quoteText(chosen.text)];
    const forms = [
      [
        `CREATE OR REPLACE VIEW seen AS SELECT ${own}, ${text} AS label FROM ${name}`,
        'SELECT * FROM seen',
      ],
      [`CREATE TRIGGER fill BEFORE INSERT ON ${name} FOR EACH ROW SET NEW.${own} = ${written}`],
      [
        'CREATE TABLE IF NOT EXISTS audit (what TEXT)',
        `CREATE TRIGGER note AFTER INSERT ON ${name} FOR EACH ROW
  BEGIN IF NEW.${own} IS NOT NULL THEN INSERT INTO audit VALUES (HEX(NEW.${own})); END IF; END`,
      ],
      [
        `CREATE FUNCTION label() RETURNS VARCHAR(40) DETERMINISTIC COMMENT ${text} RETURN ${text}`,
        `UPDATE IGNORE ${name} SET ${own} = label() LIMIT 1`,
      ],
      [
        `CREATE PROCEDURE report() SELECT CASE WHEN TRUE THEN ${own} ELSE ${text} END FROM ${name}`,
        'CALL report()',
      ],
      [
        `CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' COMMENT ${text}
  DO UPDATE ${name} SET ${own} = ${written}`,
      ],
    ];
    return at(forms, chosen.form);
  },
);
