// Package whole tests the whole product on the test bed, with features and faults that are drawn together.
//
// A run has a service with stewards, stewards that vote, or both.
// Every fourth seed has pods with a witness in Kubernetes instead.
// Every eighth has a team that edits its list of voters, with canaries, rollbacks, interrupted returns and
// lost machines. It then has mishaps, and follows the voters' advice whenever it has no master.
// Clients and applications work while faults overlap, and
// record what they were promised. Afterwards everything must work again, and the records are checked.
// One server of a service then falls ill for long, and the clients of the others must be served meanwhile.
// Pods also meet storms, in which a master must follow although the faults are not healed.
// The draws stay within the assumptions of docs/start/guarantees.md.
//
// A seed fixes the features and the kinds of faults, but not the order of goroutines. So mutants are pinned to the
// scenarios in directed_test.go and the files of lists, which lead the same clients and checks into one situation each.
//
// Start reading with whole_test.go. service_test.go, voters_test.go, team_test.go and pods_test.go
// are what an operator does. faults_test.go, illness_test.go, pods_faults_test.go and
// pods_storm_test.go are what goes wrong.
// team_mishaps_test.go has the mistakes of a team, and team_advice_test.go how it gets out of them.
// run_test.go has what all share. Each other file is a workload or a check.
package whole
