import type { ErrorCode, MusterError } from "../../model/errors.ts";

/** Numbers that tools know for what went wrong (DSP0200); all other numbers they show as "unknown". */
export const CimStatus = {
  Failed: 1,
  AccessDenied: 2,
  InvalidNamespace: 3,
  InvalidParameter: 4,
  InvalidClass: 5,
  NotFound: 6,
  NotSupported: 7,
  AlreadyExists: 11,
  NoSuchProperty: 12,
  QueryLanguageNotSupported: 14,
  InvalidQuery: 15,
  MethodNotFound: 17,
} as const;

const byCode: Readonly<Partial<Record<ErrorCode, number>>> = {
  MUSTER_CIM_NAMESPACE_NOT_FOUND: CimStatus.InvalidNamespace,
  MUSTER_CIM_CLASS_NOT_FOUND: CimStatus.InvalidClass,
  MUSTER_CIM_METHOD_NOT_FOUND: CimStatus.MethodNotFound,
  MUSTER_CIM_NOT_SUPPORTED: CimStatus.NotSupported,
  MUSTER_CIM_QUERY: CimStatus.InvalidQuery,
  MUSTER_CIM_QUERY_LANGUAGE: CimStatus.QueryLanguageNotSupported,
  MUSTER_UNKNOWN_PROPERTY: CimStatus.NoSuchProperty,
  MUSTER_NAME_IN_USE: CimStatus.AlreadyExists,
};
const byHttpStatus: Readonly<Record<number, number>> = {
  400: CimStatus.InvalidParameter,
  401: CimStatus.AccessDenied,
  403: CimStatus.AccessDenied,
  404: CimStatus.NotFound,
};

export function statusOf({ code, httpStatus }: MusterError): number {
  return byCode[code] ?? byHttpStatus[httpStatus] ?? CimStatus.Failed;
}

/** The error and its advice in one text, because tools show only one. */
export function describe(error: MusterError): string {
  return `${error.sentences} (${error.code})`;
}
