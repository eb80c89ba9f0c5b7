import { IsIn, IsOptional, IsString } from 'class-validator';

/** The action that a button requests. */
export class ActionDto {
  /** The action's name. Pages and demos of earlier releases use this field too. */
  @IsIn(['burst', 'kill', 'restart-redis'])
  wish!: string;

  /** The route to buy through, or the node to kill. */
  @IsOptional()
  @IsString()
  detail?: string;
}
