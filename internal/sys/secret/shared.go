package secret

import "sync"

// A Shared is a secret that a program gets from others, and that may be replaced at any time.
// Any goroutine may use it.
type Shared struct {
	replacing sync.Mutex // guards: followers; it is held while they are called
	followers []func()

	mu   sync.Mutex // guards: text
	text string
}

// NewShared returns a source with a new secret, which no other program knows yet.
func NewShared(setting string) Source {
	return Source{Setting: setting, Shared: &Shared{text: New()}}
}

// Text returns the present secret, or "" if s is nil.
func (s *Shared) Text() string {
	if s == nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text
}

// Replace takes another secret, unless the text is none or s is nil. It returns once all followers use it.
func (s *Shared) Replace(text string) {
	if s == nil || text == "" || text == s.Text() || check(text) != nil {
		return
	}
	s.replacing.Lock()
	defer s.replacing.Unlock()
	s.mu.Lock()
	s.text = text
	s.mu.Unlock()
	for _, f := range s.followers {
		f()
	}
}

// Follow has a function called after each replacement, unless s is nil.
func (s *Shared) Follow(f func()) {
	if s != nil {
		s.replacing.Lock()
		defer s.replacing.Unlock()
		s.followers = append(s.followers, f)
	}
}
