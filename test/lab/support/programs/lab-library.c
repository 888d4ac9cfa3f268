/* The shared library that the programs of roles load. VERSION is defined by the compiler's command line. */
int lab_library_version(void) { return VERSION; }
