/**
 * The limits of shares and iSCSI targets. They stand apart from the rules that check them because the declarations of
 * the commands need them, and those are part of the console's first page.
 */

export const SHARE_PROTOCOLS = ["smb", "nfs"] as const;
export const ACCESS_LIST_MAX = 32;
export const SHARE_PATH_MAX = 1_024;
export const COMMENT_MAX = 256;

export const INITIATORS_MAX = 32;
export const ISCSI_NAME_LENGTH_MAX = 223;
export const LUN_MAX = 255;
