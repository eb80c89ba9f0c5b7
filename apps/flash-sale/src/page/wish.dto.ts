import { IsIn, IsOptional, IsString } from 'class-validator';

/** The action that a button requests. */
export class WishDto {
  @IsIn(['burst', 'kill', 'restart-redis'])
  wish!: string;

  /** The route to buy through, or the node to kill. */
  @IsOptional()
  @IsString()
  detail?: string;
}
