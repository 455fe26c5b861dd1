trap 'sleep 0.3; kill $w; wait $w' TERM
./w &
w=$!
wait $w
