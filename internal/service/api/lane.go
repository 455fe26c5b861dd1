package api

// LanePath is where a steward opens a life lane that it shares with its application.
const LanePath = "/veche/v1/lane"
