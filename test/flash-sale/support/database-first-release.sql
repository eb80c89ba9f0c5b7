-- The tables as the first release creates them with FLASH_SALE_SAFETY_NETS=off; otherwise the index is unique.
CREATE TABLE seckill_voucher (
  id int NOT NULL AUTO_INCREMENT,
  stock int NOT NULL,
  begin datetime NOT NULL,
  end datetime NOT NULL,
  PRIMARY KEY (id)
) ENGINE=InnoDB;

CREATE TABLE voucher_order (
  id int NOT NULL AUTO_INCREMENT,
  userId bigint NOT NULL,
  voucherId int NOT NULL,
  status varchar(16) NOT NULL DEFAULT 'pending',
  fence bigint NOT NULL DEFAULT 0,
  createdAt datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (id),
  KEY one_order_a_user (userId, voucherId)
) ENGINE=InnoDB AUTO_INCREMENT=10;

-- User 7 bought voucher 1 twice, voucher 2 is oversold, and orders 5 to 9 were deleted.
INSERT INTO seckill_voucher VALUES (1, 98, '2020-01-01', '2100-01-01'), (2, -1, '2020-01-01', '2100-01-01');
INSERT INTO voucher_order VALUES
  (1, 7, 1, 'completed', 42, '2025-06-01 20:00:00.123456'),
  (2, 7, 1, 'pending', 0, '2025-06-01 20:00:01'),
  (3, 7, 2, 'pending', 0, '2025-06-01 20:00:02'),
  (4, 8, 2, 'pending', 0, '2025-06-01 20:00:03');
