package io.millrace.cli.quickstart;

/** The syntax of the commands that the quickstart suggests. */
enum Shell {
    POSIX("; ", "# ", "\\", "cat", "'%o %v\\n'") {
        @Override
        String quote(Object word) {
            return word.toString().replaceAll("[\\p{ASCII}&&[^\\w%+,./:=@-]]", "\\\\$0");
        }

        @Override
        String numbers(int count) {
            return "seq " + count;
        }

        @Override
        String kill(Object pidFile) {
            return "kill -9 $(cat " + quote(pidFile) + ")";
        }
    },

    CMD(" & ", "& rem ", "^", "type", "\"%o %v\\n\"") {
        @Override
        String quote(Object word) {
            return word.toString().matches("[\\w.:/\\\\-]+") ? word.toString() : "\"" + word + "\"";
        }

        @Override
        String numbers(int count) {
            return "(for /l %i in (1,1," + count + ") do @echo %i)";
        }

        @Override
        String kill(Object pidFile) {
            return "(for /f \"usebackq\" %p in (\"" + pidFile + "\") do @taskkill /f /pid %p)";
        }
    };

    final String separator;
    final String comment;
    final String continuation;
    final String printFile;
    final String recordFormat;

    Shell(String separator, String comment, String continuation, String printFile, String recordFormat) {
        this.separator = separator;
        this.comment = comment;
        this.continuation = continuation;
        this.printFile = printFile;
        this.recordFormat = recordFormat;
    }

    abstract String quote(Object word);

    /** Returns a command that prints the numbers from 1, one per line. */
    abstract String numbers(int count);

    /** Returns a command that kills a process at once. */
    abstract String kill(Object pidFile);
}
