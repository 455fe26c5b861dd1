// Package clients tests the packages for veche elect. The build tag clients selects all tests, and the
// tag system those that need only Go. The tag runtimes adds those of make test-runtimes.
//
// Every package plays the files in clients/transcripts. The test binary stands in for veche, and
// each language has a puppet: a program that starts its package with the steward VECHE_PROGRAM,
// reads commands and prints events, both as lines of the protocol. It first prints "ready", or
// "fatal TEXT", and exits when its input closes. No command blocks the next one.
//
//	lead E [VALUE]    Campaign, and again after each term. A job prints "started E TOKEN", then
//	                  "ended E TOKEN" when it is told to end, and runs until finish.
//	lock E            Not in Erlang: take a lock, whose one job is that of lead.
//	once E            Not in Erlang: wait to do work that runs once.
//	also E            Not in Erlang: lead, but so that withdraw still ends the earlier call.
//	finish E          Let the job return, unless the package has killed it.
//	run E             Have the job start the program "sleep 600" for its term.
//	join E [VALUE]    Join a group, and print "joined E" once.
//	withdraw E        End lead or join.
//	observe E         Print "members E [TOKEN VALUE]..." until "unobserve E".
//	follow KEY        Print "value KEY [VALUE]" until "unfollow KEY". With the further word
//	                  "views", both use the call that tells views apart, and also print "stale E".
//	valid E           Print "valid E true" or "valid E false" for the latest term.
//	put E KEY VALUE   Write in the latest term; print "put E" and ok, deposed, unknown or error.
//	leader E          Only in Erlang: print "leader E" and the result of leader/1.
//	ready LABEL [MS]  Ask for readiness, for at most MS; print "readiness LABEL" and yes, or no and why.
//	deployed LABEL    Print "deployed LABEL" and whether the deploy may go on, as true or false.
//	history LABEL [E] Print "terms LABEL" and the terms as the steward tells them, "refused LABEL TEXT" or
//	                  "unanswered LABEL".
//	close [MS]        Shut the package down, and then print "closed". Erlang takes no timeout.
//	quit              Only in Python: let the interpreter exit without a close.
//
// If the steward refuses lead, join, observe or follow, the puppet prints "failed E TEXT".
//
// A transcript has one step in each line:
//
//	call, event ...   Command the puppet; expect its output.
//	send, recv ...    Write, or expect, a line as the steward.
//	spawn             Expect a steward and its hello.
//	knows WORD        Expect that VECHE_KNOWN in the steward's environment.
//	deploy WORD       The same for VECHE_DEPLOY.
//	begin ASK GRACE   Spawn, answer, expect "ready", and sync.
//	released ...      Expect done with these words, perhaps between withdraw and campaign. * is any reason, or none.
//	invalid E         Wait until the term is invalid.
//	sync, quiet       Wait for the effects of earlier lines; also expect nothing else.
//	exit, eof         End the steward; expect its input to be closed.
//	killed MS         Expect the steward's death, no sooner.
//	runs, gone PID    Expect that a program runs; wait for its end.
//	wait MS           Let time pass.
//	pause, resume     Stop and continue the puppet.
//
// Order matters only within one election or key. recv binds variables like $a; $hour and $big are
// predefined.
package clients
