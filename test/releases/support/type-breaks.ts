import ts from 'typescript';

/**
 * Lists what a program could use in one version of a module's types and can't in the next: an export, a member at any
 * depth, a parameter, a case of a union, or leaving out what is now required.
 *
 * Assignability alone can't tell: it accepts a renamed optional property, and rejects every class with private members.
 * Conditional types and results that gain a case aren't compared.
 *
 * @param isOwn whether a file belongs to the old version, rather than to a dependency
 */
export function typeBreaks(
  checker: ts.TypeChecker,
  oldModule: ts.Symbol,
  newModule: ts.Symbol,
  isOwn: (file: string) => boolean,
): string[] {
  const seen: { old: ts.Type; now: ts.Type; isInput: boolean; breaks: string[] }[] = [];
  const declaredHere = (symbol?: ts.Symbol): boolean =>
    symbol?.declarations?.some((node) => isOwn(node.getSourceFile().fileName)) ?? false;
  const resolve = (symbol: ts.Symbol): ts.Symbol =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const argumentsOf = (type: ts.Type): readonly ts.Type[] =>
    type.flags & ts.TypeFlags.Object && (type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference
      ? checker.getTypeArguments(type as ts.TypeReference)
      : [];

  /** `isInput`: the program provides this value, and the library reads it. */
  function compare(old: ts.Type, now: ts.Type, path: string, isInput: boolean): string[] {
    if (old === now || now.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown)) return [];
    const known = seen.find((pair) => pair.old === old && pair.now === now && pair.isInput === isInput);
    if (known) return known.breaks;
    const pair = { old, now, isInput, breaks: [] as string[] };
    seen.push(pair);
    const breaks = casesOf(old).flatMap((one) => {
      if (one.flags & ts.TypeFlags.InstantiableNonPrimitive) return [];
      const gone = [`${path} can no longer be ${checker.typeToString(one)}`];
      if (!isObject(one)) return casesOf(now).some((other) => checker.isTypeAssignableTo(one, other)) ? [] : gone;
      const candidates = casesOf(now)
        .filter(isObject)
        .map((other) => compareObjects(one, other, path, isInput));
      return candidates.sort((a, b) => a.length - b.length)[0] ?? gone;
    });
    pair.breaks = [...new Set(breaks)];
    return pair.breaks;
  }

  function compareObjects(old: ts.Type, now: ts.Type, path: string, isInput: boolean): string[] {
    const [before, after] = [membersOf(old), membersOf(now)];
    const breaks = [...before].flatMap(([name, member]) => {
      const match = after.get(name);
      if (!match) return `${path}.${name} is gone`;
      if (member.declarations && !declaredHere(member)) return [];
      return compare(
        checker.getTypeOfSymbol(member),
        checker.getTypeOfSymbol(match),
        `${path}.${name}`,
        isInput && !isInstance(old),
      );
    });
    for (const [name, { flags }] of isInput && !isInstance(old) ? after : []) {
      if (!before.has(name) && !(flags & ts.SymbolFlags.Optional)) breaks.push(`${path}.${name} is required`);
    }
    for (const [index, argument] of argumentsOf(old).entries()) {
      breaks.push(...compare(argument, argumentsOf(now)[index] ?? argument, path, isInput));
    }
    for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
      for (const signature of checker.getSignaturesOfType(old, kind)) {
        const overloads = checker
          .getSignaturesOfType(now, kind)
          .map((other) => compareCalls(signature, other, path, isInput));
        breaks.push(...(overloads.sort((a, b) => a.length - b.length)[0] ?? [`${path} can't be called`]));
      }
    }
    return breaks;
  }

  function compareCalls(old: ts.Signature, now: ts.Signature, path: string, isInput: boolean): string[] {
    const added = isInput ? [] : now.parameters.slice(old.parameters.length);
    return [
      ...old.parameters.flatMap((parameter, index) => {
        const [match, place] = [now.parameters[index], `${path}(${parameter.name})`];
        return match
          ? compare(checker.getTypeOfSymbol(parameter), checker.getTypeOfSymbol(match), place, !isInput)
          : `${place} is gone`;
      }),
      ...added.filter(isRequiredParameter).map(({ name }) => `${path}(${name}) is required`),
      ...compare(old.getReturnType(), now.getReturnType(), `${path}()`, isInput),
    ];
  }

  const breaks = checker.getExportsOfModule(oldModule).flatMap((exported) => {
    const { name } = exported;
    const match = checker.tryGetMemberInModuleExports(name, newModule);
    if (!match) return `${name} is gone`;
    const [old, now] = [resolve(exported), resolve(match)];
    return [
      ...(old.flags & ts.SymbolFlags.Type
        ? compare(checker.getDeclaredTypeOfSymbol(old), checker.getDeclaredTypeOfSymbol(now), name, false)
        : []),
      ...(old.flags & ts.SymbolFlags.Value
        ? compare(checker.getTypeOfSymbol(old), checker.getTypeOfSymbol(now), name, false)
        : []),
    ];
  });
  return [...new Set(breaks)];
}

function casesOf(type: ts.Type): ts.Type[] {
  if (type.isUnion()) return type.types.flatMap(casesOf);
  const constraint = type.flags & ts.TypeFlags.TypeParameter ? type.getConstraint() : undefined;
  return constraint ? casesOf(constraint) : [type];
}

function isObject(type: ts.Type): boolean {
  return (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0;
}

/** The library makes the instances of its classes, even those that a program passes back. */
function isInstance(type: ts.Type): boolean {
  return ((type.getSymbol()?.flags ?? 0) & ts.SymbolFlags.Class) !== 0;
}

function isRequiredParameter({ valueDeclaration: node }: ts.Symbol): boolean {
  return node !== undefined && ts.isParameter(node) && !node.questionToken && !node.dotDotDotToken;
}

function membersOf(type: ts.Type): Map<string, ts.Symbol> {
  const isPublic = ({ name, valueDeclaration: node }: ts.Symbol): boolean =>
    !name.startsWith('#') &&
    !(node && ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier);
  return new Map(
    type
      .getProperties()
      .filter(isPublic)
      .map((member) => [member.name, member]),
  );
}
