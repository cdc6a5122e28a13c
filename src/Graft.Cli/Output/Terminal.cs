using System.Text;
using Graft.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>What a command reads, writes and is surrounded by: the machine's, or a test's.</summary>
internal sealed record Terminal
{
    private const int BrokenPipe = 32;

    /// <summary>What is piped in or typed.</summary>
    /// <remarks>The console's is opened by who reads it: that prepares the terminal, for which the other commands would wait.</remarks>
    /// <exception cref="DecoderFallbackException">What is piped in isn't UTF-8. The console's own reader would put another letter in the place of what it can't read.</exception>
    internal TextReader In
    {
        get => field ??= IsInputTerminal ? Console.In : new StreamReader(OpenInput(), TextEncoding.Utf8.Encoding);
        init;
    }

    /// <summary>The same as bytes. One of the two is read.</summary>
    internal Func<Stream> OpenInput { get; init; } = Console.OpenStandardInput;

    /// <summary>Results, and nothing else.</summary>
    internal required TextWriter Out { get; init; }

    /// <summary>Talk: errors, advice, progress.</summary>
    internal required TextWriter Error { get; init; }

    internal bool IsInputTerminal { get; init; }

    internal bool IsOutputTerminal { get; init; }

    internal bool IsErrorTerminal { get; init; }

    /// <summary>Whether there are colours; null where the environment and the terminal decide.</summary>
    internal bool? HasColours { get; init; }

    /// <summary>How much the terminal shows that results go to; null if they go elsewhere.</summary>
    internal Func<(int Width, int Height)?> Screen { get; init; } = static () => null;

    /// <summary>An environment variable; null if it isn't set.</summary>
    internal required Func<string, string?> Variable { get; init; }

    /// <summary>Who has said what <see cref="Variable"/> answers: the variable itself, or a line of a file.</summary>
    internal Func<string, string> SourceOf { get; init; } = static name => name;

    internal required TimeProvider Time { get; init; }

    /// <summary>Takes what would end with the process, of a command after which that goes on.</summary>
    internal Action<IAsyncDisposable>? Opened { get; init; }

    /// <summary>
    /// Runs statements in the transaction that the shell has open, all or none; null if there is no transaction.
    /// </summary>
    internal Func<IReadOnlyList<SqlStatement>, CancellationToken, Task<SqlAnswer>>? Transaction { get; init; }

    /// <summary>How the command was called, for lines that are to be pasted: <c>graft</c>, or the script that started it.</summary>
    internal string Name => Variable("GRAFT_NAME") is { Length: > 0 } name ? name : "graft";

    /// <summary>Whether somebody has closed the pipe that results go into. A broken connection is of another number.</summary>
    internal static bool IsClosedOutput(Exception thrown) => thrown is IOException { HResult: BrokenPipe };

    /// <summary>Prints a result in our own words, its state in colour if that is seen.</summary>
    /// <param name="text">The result. Names and messages of others may be in it.</param>
    /// <param name="control">What the terminal is told before.</param>
    internal Task ShowAsync(string text, string control = "")
    {
        string plain = IsOutputTerminal ? PlainText.Of(text) : text;
        return Out.WriteAsync(control + (ShowsColours(IsOutputTerminal) ? Paint.Of(plain) : plain));
    }

    /// <summary>Takes data: whatever somebody has stored. A file gets it as it is, and a terminal nothing that speaks to it.</summary>
    internal TextWriter Data => IsOutputTerminal ? new PlainWriter(Out) : Out;

    /// <summary>Tells a person of a failure.</summary>
    internal Task TellAsync(Failure failure)
    {
        string text = FailureText.ForPeople(failure, Name);
        return Error.WriteAsync(ShowsColours(IsErrorTerminal) ? Paint.Of(text) : text);
    }

    // As other programs do: https://no-color.org, https://bixense.com/clicolors.
    private bool ShowsColours(bool isTerminal) => HasColours
        ?? (string.IsNullOrEmpty(Variable("NO_COLOR")) && (Variable("CLICOLOR_FORCE") is not (null or "" or "0") || (isTerminal && Variable("TERM") != "dumb")));

    // The console's own stream says nothing when the pipe is closed that it writes into, and a command that follows something would go on for ever.
    // A file is shared with whoever writes into it next, and a FileStream wouldn't tell them how far it has come.
    private static Stream OpenOutput() =>
        !OperatingSystem.IsWindows() && Console.IsOutputRedirected && new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0) is { CanSeek: false } pipe
            ? pipe
            : Console.OpenStandardOutput();

    // One that doesn't know its size is of the usual one.
    private static (int Width, int Height)? ScreenOfMachine() =>
        Console.IsOutputRedirected ? null
        : (Console.WindowWidth, Console.WindowHeight) is (> 20 and var width, > 3 and var height) ? (width, height)
        : (80, 25);

    /// <summary>A writer of UTF-8 that several tasks may use at once. Each text is written whole.</summary>
    /// <remarks>A bare <see cref="StreamWriter"/> throws if a write begins before the last one has ended.</remarks>
    internal static TextWriter OpenWriter(Stream stream)
    {
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        return TextWriter.Synchronized(new StreamWriter(stream, utf8, 1 << 14) { AutoFlush = true, NewLine = "\n" });
    }

    internal static Terminal OfMachine()
    {
        return new Terminal
        {
            Out = OpenWriter(OpenOutput()),
            Error = OpenWriter(Console.OpenStandardError()),
            IsInputTerminal = !Console.IsInputRedirected,
            IsOutputTerminal = !Console.IsOutputRedirected,
            IsErrorTerminal = !Console.IsErrorRedirected,
            Screen = ScreenOfMachine,
            Variable = Environment.GetEnvironmentVariable,
            Time = TimeProvider.System,
        };
    }
}
