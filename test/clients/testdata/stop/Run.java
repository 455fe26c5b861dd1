// Starts a program, and waits for it if the first argument is "wait".
class Run {
    public static void main(String[] args) throws Exception {
        Process child = new ProcessBuilder(java.util.Arrays.copyOfRange(args, 1, args.length)).start();
        if (args[0].equals("wait")) child.waitFor();
    }
}
