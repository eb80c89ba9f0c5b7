import { Type } from 'class-transformer';
import { ArrayMaxSize, ArrayUnique, IsInt, IsObject, Matches, Max, Min, ValidateNested } from 'class-validator';

export class CatalogueItemDto {
  @IsInt()
  @Min(1)
  @Max(1_000_000_000)
  id!: number;

  // Counts code points, as the column does, and refuses half a surrogate pair. @Length skips variation selectors.
  @Matches(/^[^\ud800-\udfff]{1,255}$/u, { message: 'name must be a text of 1 to 255 characters' })
  name!: string;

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
