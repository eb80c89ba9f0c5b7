/** The names of the ORMs whose transactions this process watches. */
export const watchedOrms = new Set<string>();
