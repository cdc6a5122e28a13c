using System.Collections.Concurrent;
using System.Text;
using System.Text.RegularExpressions;

namespace Graft.Cli.Tests;

/// <summary>Runs graft in this process, with input and environment variables supplied by the test.</summary>
internal sealed partial class TestTerminal
{
    private readonly StringBuilder _out = new();
    private readonly StringBuilder _error = new();

    /// <summary>The binary output.</summary>
    internal byte[] Bytes => BinaryOut.ToArray();

    internal string Out => _out.ToString();

    internal string Error => _error.ToString();

    /// <summary>The error output on one line, without the error code that interrupts a wrapped message.</summary>
    internal string Talk => Blanks().Replace(Error, " ");

    internal string Input { get; init; } = "";

    /// <summary>The file that the output appears to be redirected to. Nothing is written to it.</summary>
    internal string? OutputFile { get; init; }

    internal Dictionary<string, string> Variables { get; } = [];

    internal Terminal Terminal =>
        new()
        {
            In = new StringReader(Input),
            Out = new StringWriter(_out) { NewLine = "\n" },
            BinaryOut = BinaryOut,
            OpenOutputFile = () => OutputFile is null ? null : File.OpenHandle(OutputFile, FileMode.OpenOrCreate),
            Error = new StringWriter(_error) { NewLine = "\n" },
            Variable = ValueOf,
            Time = Time,
            Simulated = Simulated,
        };

    /// <summary>The terminal for a command that needs a real cluster's response.</summary>
    /// <remarks>
    /// The timeout only guards against a hang. The command's short, fixed waits for a member are followed by an attempt
    /// with that timeout. It stays below half of a session's lifetime, because the client would otherwise open a
    /// session for each write, which it doesn't by default.
    /// </remarks>
    internal Terminal ForRealCluster =>
        Terminal with
        {
            Variable = name => ValueOf(name) ?? (name == "GRAFT_TIMEOUT" ? "4m" : null),
        };

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    internal SimulatedNetwork? Simulated { get; init; }

    private MemoryStream BinaryOut { get; } = new();

    internal Task<int> RunAsync(params string[] typed) => RunAsync(typed, Terminal);

    /// <summary>Runs graft and asserts its exit code.</summary>
    internal async Task<TestTerminal> ExpectAsync(int code, params string[] typed)
    {
        bool needsResponse =
            code != (int)FailureCode.Unreachable && Simulated is null && typed.Contains("-c", StringComparer.Ordinal);
        int ended = await RunAsync(typed, needsResponse ? ForRealCluster : Terminal);
        Assert.True(code == ended, $"graft {string.Join(' ', typed)} ended with {ended}, not {code}:\n{Out}\n{Error}");
        return this;
    }

    // A command leaves its connections to the exit of its process. Here they would add up until the node refuses more.
    private static async Task<int> RunAsync(string[] typed, Terminal terminal)
    {
        var opened = new ConcurrentQueue<IAsyncDisposable>();
        int code = await GraftProgram.RunAsync(typed, terminal with { Opened = opened.Enqueue });
        while (terminal.Simulated is null && opened.TryDequeue(out IAsyncDisposable? connection))
        {
            await connection.DisposeAsync();
        }

        return code;
    }

    // Keeps /etc/graft/graft.yml away from all tests but those that arrange configuration files themselves.
    private string? ValueOf(string name) =>
        Variables.GetValueOrDefault(name)
        ?? (
            name == ConfigFiles.Variable && !Variables.ContainsKey("HOME") && !Variables.ContainsKey("XDG_CONFIG_HOME")
                ? ConfigFiles.Nothing
                : null
        );

    [GeneratedRegex(@"\s+(\[[a-z-]+\]\s+)?", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Blanks();
}
