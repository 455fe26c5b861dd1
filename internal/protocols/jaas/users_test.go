package jaas

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"
)

const (
	head   = "Server {\n  " + digestModule + " required\n"
	sample = head + "  user_ann=\"hush 1\"\n  user_bob=\"hush2\";\n};\n"
)

// Goal: Parse returns the same users for every quoting, encoding and line ending.
func TestParse_AsPeopleSaveIt(t *testing.T) {
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + sample)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(sample) }
	for name, text := range map[string]string{
		"plain":           sample,
		"from Notepad":    "\ufeff" + with("\n", "\r\n"),
		"UTF-16":          string(wide),
		"one line":        with("\n", "\t"),
		"single quotes":   with(`"`, "'"),
		"bare and spaced": with(`="hush2"`, " = hush2 "),
		"quoted names":    with("user_ann", `"user_ann"`, "Server {", `"Server"{`, "required", "REQUIRED"),
		"comments":        "// Zo\xeb's \"file\n/* user_eve=\"x\"\n*/" + with("1\"\n", "1\" // user_eve=\"y\";\n", "user_bob=", "user_bob/**/=/* // */") + "//",
		"lines with #":    "# café\n" + with("  user_bob", " # user_eve=\"x\"\n user_bob"),
		"no semicolons":   with(";", ""),
		"two modules":     with("1\"\n", "1\";\n"+digestModule+" optional\n"),
	} {
		if f, err := Parse([]byte(text)); err != nil || !maps.Equal(f.Users, map[string]string{"ann": "hush 1", "bob": "hush2"}) || f.Notes != nil {
			t.Errorf("%s: %+v, %v", name, f, err)
		}
	}
}

// Goal: a password is the one that Java reads from the same text, as a client with a copy of it does.
func TestParse_Escapes(t *testing.T) {
	for written, want := range map[string]string{
		`"a\"b\\c'"`: `a"b\c'`, `'a\'b"'`: `a'b"`, `"\t\n\d\u0041"`: "\t\ndu0041", `"\101\351\477\08"`: "Aé'7\x008",
		`"//;/*}=#"`: "//;/*}=#", `"${"`: "${", `"пароль\é"`: "парольé", `a.b-c_$*1`: "a.b-c_$*1",
	} {
		if f, err := Parse([]byte(head + "user_ann=" + written + ";};")); err != nil || f.Users["ann"] != want {
			t.Errorf("%s: %+v, %v", written, f, err)
		}
	}
}

// Goal: each unused part of a file is reported in Notes, and adds no user.
func TestParse_NotesWhatIsNotUsed(t *testing.T) {
	f, err := Parse([]byte(`QuorumServer { ` + digestModule + ` required user_peer="hush"; };
Server { org.apache.kafka.common.security.plain.PlainLoginModule required
  password="hush"
  user_ann="hush"
  user_ann="later"; };
Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="${user.home}/hush"; };`))
	if want := []string{
		`line 1: the section "QuorumServer" is not used`,
		`line 2: the class "org.apache.kafka.common.security.plain.PlainLoginModule" is not used, only the users that follow it`,
		`line 3: the option "password" is not used`,
		`line 4: this password of "ann" is not used, since line 5 has another`,
		`line 6: the section "Client" is not used`,
	}; err != nil || !slices.Equal(f.Notes, want) || !maps.Equal(f.Users, map[string]string{"ann": "later"}) {
		t.Errorf("%+v, %v", f, err)
	}
}

// Goal: an error names the line and the cause, and no part of a password.
func TestParse_Refuses(t *testing.T) {
	for text, want := range map[string]string{
		"": "no section Server",
		strings.Replace(sample, "Server", "server", 1): "no section Server",
		head + "; };": "line 1: the section Server has no user",
		"Server {\ncom.sun.security.auth.module.Krb5LoginModule required;};": "line 2: the section Server uses Kerberos",
		sample + sample:              `line 6: the section "Server" is also on line 1`,
		sample + "/* \n":             "line 6: the comment has no end",
		head + "user_a=hush#hush;};": "line 3: a comment within a line begins with //",
		sample + "};":                "line 6: the name of a section must",
		head + "user_a=\"hush\";\nuser_b=\"hush\";}": "line 4: an option follows a semicolon",
		head + "user_a=\"hush;\nuser_b=\"hush\";};":  "line 3: a quote is not closed",
		head + `user_a="hush\";};`:                   "line 3: a quote is not closed",
		head + `user_a=hush hush;};`:                 "line 3: an option must be written",
		head + `user_a=hush/hush;};`:                 "line 3: a name or value with special characters needs quotes",
		head + `user_a=“hush”;};`:                    "line 3: there is a typographic quote",
		head + "\u00a0user_a=hush;};":                "line 3: there is an invisible character",
		head + "user_a=\"hush\xe9\";};":              "line 3: this is not UTF-8",
		head + `user_a="${hush}";};`:                 "line 3: the password of \"a\" has ${...}",
		head + `user_a="";};`:                        "line 3: a user needs a name and a password",
		head + `user_a=;};`:                          "line 3: the value of an option must",
		head + "user_a=\"hush\"\n\n":                 "line 3: the file ends where",
		sample + strings.Repeat(" ", FileBytesMax):   "more than 1 MiB",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%.200q: got %v, want %s", text, err, want)
		}
	}
}

// Goal: no file crashes or hangs the reader, and the users of one that is read can be written and read again.
func FuzzJAAS(f *testing.F) {
	f.Add(sample)
	f.Add("A{b optional c='\\101';}/**/Server{d required user_e=f}//")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := Parse([]byte(text))
		if err != nil {
			if !strings.HasPrefix(err.Error(), "line ") && !strings.HasPrefix(err.Error(), "it has ") {
				t.Errorf("the error has no line: %v", err)
			}
			return
		}
		quote := func(s string) string {
			return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(s) + `"`
		}
		written := head
		for name, password := range file.Users {
			written += quote("user_"+name) + "=" + quote(password) + "\n"
		}
		if again, err := Parse([]byte(written + ";};")); !strings.Contains(written, "\ufeff") && (err != nil || !maps.Equal(again.Users, file.Users)) {
			t.Errorf("%s is read as %+v, %v", strconv.Quote(written), again, err)
		}
	})
}

// Goal: no note shows a part of a password that lacks its quotes.
func TestParse_NotesShowNoPassword(t *testing.T) {
	f, err := Parse([]byte(head + `user_a=my hush=x;};`))
	if err != nil || len(f.Notes) != 1 || strings.Contains(f.Notes[0], "hush") {
		t.Errorf("got %+v, %v", f, err)
	}
}
