// Package lazytimer sets the timers of a request only once it has proved slow. Nearly all requests end
// within milliseconds, and setting and stopping their timers would be a tenth of their cost. An Event
// lets a loop sleep without any timer.
package lazytimer
