import { Type } from 'class-transformer';
import {
  ArrayMaxSize,
  ArrayUnique,
  IsInt,
  IsObject,
  Length,
  Max,
  Min,
  ValidateBy,
  ValidateNested,
} from 'class-validator';

/** Counts code points, as the column does, and refuses half a surrogate pair. `@Length` skips variation selectors. */
function fitsColumn(name: unknown): boolean {
  return typeof name === 'string' && /^[^\ud800-\udfff]{0,255}$/u.test(name);
}

export class CatalogueItemDto {
  /** @example 1 */
  @IsInt()
  @Min(1)
  @Max(1_000_000_000)
  id!: number;

  /** @example 'Tea' */
  @Length(1, 255)
  @ValidateBy(
    { name: 'fitsColumn', validator: { validate: fitsColumn } },
    { message: 'name must be valid text of up to 255 characters' },
  )
  name!: string;

  /** @example 450 */
  @IsInt()
  @Min(1)
  @Max(1_000_000_000)
  cents!: number;
}

export class CatalogueDto {
  @ArrayMaxSize(1_000)
  @ArrayUnique((item: CatalogueItemDto | null) => item?.id)
  // ValidateNested alone accepts an array in place of an item.
  @IsObject({ each: true })
  @ValidateNested({ each: true })
  @Type(() => CatalogueItemDto)
  items!: CatalogueItemDto[];
}
