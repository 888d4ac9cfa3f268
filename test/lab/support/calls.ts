type Method = (...parameters: never[]) => unknown;

/** Reports each call of a method of one object, before the method runs. */
export function beforeEachCall<Name extends string, Target extends Record<Name, Method>>(
  target: Target,
  name: Name,
  listener: (...parameters: Parameters<Target[Name]>) => void,
): void {
  const method = target[name];
  Object.assign(target, {
    [name]: (...parameters: Parameters<Target[Name]>) => {
      listener(...parameters);
      return method.apply(target, parameters);
    },
  });
}
