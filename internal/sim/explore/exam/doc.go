// Command exam tests the core that it was built with: it explores the scopes of package
// explore until one finds a broken promise, and prints the explore.Result of that scope, or
// of all together, as JSON. The first argument is the number of states for each scope, the
// others name scopes. Package mutants runs it on a core with a planted fault.
package main
