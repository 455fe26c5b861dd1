# A task that cleans up after itself. It ends once the test has sent its signal.
set -e
trap 'rm -f scratch' EXIT
echo begun >>steps
until test -e sent; do sleep 0.05; done
sleep 1
echo finished >>steps
