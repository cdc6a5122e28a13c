using System.Text;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>A command's standard streams and environment, either real or provided by a test.</summary>
internal sealed record Terminal
{
    private const int BrokenPipe = 32;

    /// <summary>Standard input, as text.</summary>
    /// <remarks>
    /// The console's reader is opened lazily, because that initializes the terminal, which would slow down commands
    /// that read no input.
    /// </remarks>
    /// <exception cref="DecodingException">
    /// Piped input can't be decoded. The console's own reader would silently substitute replacement characters.
    /// </exception>
    internal TextReader In
    {
        get =>
            field ??= IsInputTerminal
                ? new TypedInput(OperatingSystem.IsWindows() ? WindowsConsole.OpenInput() : Console.In)
                : new StrictTextReader(OpenInput(), "convert the input to UTF-8");
        init;
    }

    /// <summary>Opens standard input as bytes. Use either this or <c>In</c>, not both.</summary>
    internal Func<Stream> OpenInput { get; init; } = Console.OpenStandardInput;

    /// <summary>Standard output, used for results and for the interactive shell's input line.</summary>
    internal required TextWriter Out { get; init; }

    /// <summary>The stream behind <see cref="Out"/>, or null if the output accepts only text.</summary>
    internal Stream? BinaryOut { get; init; }

    /// <summary>Standard error, used for errors, advice and progress.</summary>
    internal required TextWriter Error { get; init; }

    internal bool IsInputTerminal { get; init; }

    internal bool IsOutputTerminal { get; init; }

    /// <summary>Opens the regular file that the output is redirected to. Returns null for any other output.</summary>
    internal Func<SafeFileHandle?> OpenOutputFile { get; init; } = static () => null;

    internal bool IsErrorTerminal { get; init; }

    /// <summary>Whether to use colors, or null to decide from the environment and the terminal.</summary>
    internal bool? UseColor { get; init; }

    /// <summary>Returns the size of the output terminal, or null if the output is redirected.</summary>
    internal Func<(int Width, int Height)?> Screen { get; init; } = static () => null;

    /// <summary>Returns the value of an environment variable, or null if unset.</summary>
    internal required Func<string, string?> Variable { get; init; }

    /// <summary>
    /// Returns the source of a value from <see cref="Variable"/>: the variable itself, or a line of a configuration
    /// file.
    /// </summary>
    internal Func<string, string> SourceOf { get; init; } = static name => name;

    internal required TimeProvider Time { get; init; }

    /// <summary>Ends the process with an exit code. Null if the command runs inside another program.</summary>
    internal Action<int>? Exit { get; init; }

    /// <summary>The deadline of the running command, or null if the command line was only parsed.</summary>
    internal ExitDeadline? Deadline { get; init; }

    /// <summary>The network of a test, or null for real sockets.</summary>
    internal SimulatedNetwork? Simulated { get; init; }

    /// <summary>
    /// Receives resources that are normally released by process exit, when the process will outlive the command.
    /// </summary>
    internal Action<IAsyncDisposable>? Opened { get; init; }

    /// <summary>
    /// Whether to ignore the credentials in environment variables and at the top level of configuration files, because
    /// the shell has switched to another cluster.
    /// </summary>
    internal bool IgnoresDefaultLogin { get; init; }

    /// <summary>
    /// Executes statements atomically in the shell's open transaction. Null if there is no open transaction.
    /// </summary>
    internal Func<IReadOnlyList<SqlStatement>, CancellationToken, Task<SqlAnswer>>? Transaction { get; init; }

    /// <summary>
    /// The name that the command was invoked as, for suggested commands: <c>graft</c>, or the name of a wrapper script.
    /// </summary>
    internal string Name => Variable("GRAFT_NAME") is { Length: > 0 } name ? name : "graft";

    /// <summary>
    /// Whether an exception means that the reader closed the output pipe. A broken network connection has a different
    /// error code.
    /// </summary>
    internal static bool IsClosedOutput(Exception thrown) => thrown is IOException { HResult: BrokenPipe };

    /// <summary>Writes to <see cref="Out"/>.</summary>
    /// <remarks>This can't be canceled, because an interrupted command must still report what it has done.</remarks>
    internal Task PrintAsync(string text) => Out.WriteAsync(text);

    /// <summary>Writes to <see cref="Data"/>.</summary>
    internal Task PrintDataAsync(string text) => Data.WriteAsync(text);

    /// <summary>Writes to <see cref="Error"/>.</summary>
    internal Task PrintErrorAsync(string text) => Error.WriteAsync(text);

    /// <summary>Prints a result that graft formatted, with status words in color if colors are enabled.</summary>
    /// <param name="text">The result, which may contain untrusted names and messages.</param>
    /// <param name="control">A terminal control sequence to write first.</param>
    internal Task ShowAsync(string text, string control = "")
    {
        string plain = IsOutputTerminal ? PlainText.Of(text) : text;
        return Out.WriteAsync(control + (ShowsColours(IsOutputTerminal) ? AnsiColor.Of(plain) : plain));
    }

    /// <summary>
    /// The writer for user data. Data is written unchanged to a file, and with control characters neutralized to a
    /// terminal.
    /// </summary>
    internal TextWriter Data => IsOutputTerminal ? new PlainWriter(Out) : Out;

    /// <summary>Returns standard output for binary data.</summary>
    /// <exception cref="FailureException">The output is a terminal, or that of the SQL shell.</exception>
    internal Stream RequireBinaryOutput(string data) =>
        (IsOutputTerminal ? null : BinaryOut)
        ?? throw Failure.Usage(
            $"{data} can't be written to a terminal or the SQL shell; redirect the output to a file"
        );

    /// <summary>Prints a failure in human-readable form.</summary>
    internal Task ReportFailureAsync(Failure failure)
    {
        string text = FailureText.ForPeople(failure, Name);
        return Error.WriteAsync(ShowsColours(IsErrorTerminal) ? AnsiColor.Of(text) : text);
    }

    // Follows the conventions of https://no-color.org and https://bixense.com/clicolors.
    private bool ShowsColours(bool isTerminal) =>
        UseColor
        ?? (
            string.IsNullOrEmpty(Variable("NO_COLOR"))
            && (Variable("CLICOLOR_FORCE") is not (null or "" or "0") || (isTerminal && Variable("TERM") != "dumb"))
        );

    // The console's stream ignores a closed pipe, so a streaming command would run forever. Use a FileStream for pipes
    // only: a redirected file's offset is shared with the next writer, and a FileStream wouldn't advance that offset.
    private static Stream OpenOutput() =>
        !OperatingSystem.IsWindows()
        && Console.IsOutputRedirected
        && new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0)
            is { CanSeek: false } pipe
            ? pipe
            : Console.OpenStandardOutput();

    // Fall back to 80x25 if the terminal doesn't report a usable size.
    private static (int Width, int Height)? ScreenOfMachine() =>
        Console.IsOutputRedirected ? null
        : (Console.WindowWidth, Console.WindowHeight) is (> 20 and var width, > 3 and var height) ? (width, height)
        : (80, 25);

    /// <summary>Creates a thread-safe writer, by default for UTF-8. Concurrent writes are not interleaved.</summary>
    /// <remarks>
    /// A plain <see cref="StreamWriter"/> throws if a write starts before the previous one has finished.
    /// </remarks>
    internal static TextWriter OpenWriter(Stream stream, Encoding? encoding = null)
    {
        encoding ??= new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        return TextWriter.Synchronized(
            new StreamWriter(stream, encoding, 1 << 14) { AutoFlush = true, NewLine = "\n" }
        );
    }

    internal static Terminal OfMachine()
    {
        Encoding? output = EncodingOf(WindowsConsole.StandardOutput, Console.IsOutputRedirected);
        Encoding? error = EncodingOf(WindowsConsole.StandardError, Console.IsErrorRedirected);
        Stream binary = OpenOutput();
        return new Terminal
        {
            Out = OpenWriter(binary, output),
            BinaryOut = binary,
            Error = OpenWriter(Console.OpenStandardError(), error),
            IsInputTerminal = !Console.IsInputRedirected,
            IsOutputTerminal = !Console.IsOutputRedirected,
            OpenOutputFile = static () =>
            {
                using SafeFileHandle handle = Console.OpenStandardOutputHandle();
                return handle.Type == FileHandleType.RegularFile ? Console.OpenStandardOutputHandle() : null;
            },
            IsErrorTerminal = !Console.IsErrorRedirected,
            Screen = ScreenOfMachine,
            Variable = Environment.GetEnvironmentVariable,
            Time = TimeProvider.System,
            Exit = Environment.Exit,
        };

        static Encoding? EncodingOf(int stream, bool isRedirected) =>
            OperatingSystem.IsWindows() && !isRedirected ? WindowsConsole.PrepareOutput(stream) : null;
    }
}
