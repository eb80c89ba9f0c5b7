-- What 1.2 stores beyond the migrations, when a node in Shanghai converts database-first-release.sql.
UPDATE sale_settings SET orderIds = 'number', timeZone = 'Asia/Shanghai';
INSERT INTO order_number VALUES (9);
CREATE TRIGGER number_order BEFORE INSERT ON voucher_order FOR EACH ROW
IF NEW.id IS NULL OR CAST(NEW.id AS CHAR) IN ('', '0') THEN
  INSERT INTO order_number VALUES ();
  SET NEW.id = LAST_INSERT_ID(), NEW.insertId = LAST_INSERT_ID();
ELSEIF NEW.id REGEXP '^[0-9]{1,15}$' THEN
  INSERT IGNORE INTO order_number VALUES (NEW.id);
END IF;
