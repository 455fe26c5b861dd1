all:
	./w
