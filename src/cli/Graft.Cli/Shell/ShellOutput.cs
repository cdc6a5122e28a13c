using System.Diagnostics;
using System.Text;

namespace Graft.Cli;

/// <summary>
/// The destination of the shell's results: the terminal, with a pager for large results, or the target of
/// <c>.output</c> or <c>.once</c>.
/// </summary>
internal sealed class ShellOutput(Terminal terminal) : IAsyncDisposable
{
    // With -F, less prints text that fits on one screen without paging.
    private const string DefaultPager = "command -v less >/dev/null && exec less -FRSX || exec cat";

    private readonly HashSet<TextWriter> _sheets = [];
    private TextWriter? _redirect;
    private Process? _program;
    private bool _isOnce;

    /// <summary>Whether results go to an interactive terminal, where long ones are paged.</summary>
    internal bool IsPaged => _redirect is null && terminal.IsInputTerminal && terminal.IsOutputTerminal;

    /// <summary>The writer for incremental output, which bypasses the pager.</summary>
    internal TextWriter Writer => _redirect ?? terminal.Out;

    public async ValueTask DisposeAsync()
    {
        await CloseAsync();
        _program?.Dispose();
    }

    /// <summary>Redirects subsequent results.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="target">
    /// A file to overwrite, a <c>|</c> followed by a command to pipe to, or an empty string for the terminal.
    /// </param>
    /// <param name="isOnce">Whether to redirect only the next statement or command.</param>
    /// <exception cref="FailureException">The file can't be written.</exception>
    internal async Task RedirectAsync(Invocation run, string target, bool isOnce)
    {
        await CloseAsync();
        _isOnce = isOnce;
        try
        {
            _redirect =
                target.Length == 0 || target == "stdout" ? null
                : target[0] == '|' ? Pipe(target[1..])
                : PrivateOutput.Create(run, target);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"can't write to '{target}'")
                {
                    Facts = [exception.Message.TrimEnd('.')],
                }
            );
        }
    }

    /// <summary>Prints a complete result.</summary>
    internal async Task WriteAsync(string text)
    {
        text = _redirect is null && terminal.IsOutputTerminal ? PlainText.Of(text) : text;
        if (
            _redirect is null
            && terminal.IsInputTerminal
            && !OperatingSystem.IsWindows()
            && terminal.Screen() is { } screen
            && IsLarger(text, screen)
            && PagerOf(terminal) is { Length: > 0 } pager
        )
        {
            TextWriter page = Pipe(pager);
            await WriteAsync(page, text);
            await CloseAsync(page);
            return;
        }

        await WriteAsync(Writer, text);
    }

    /// <summary>Prints a complete result as CSV for a spreadsheet.</summary>
    internal Task WriteSheetAsync(string csv) =>
        WriteAsync($"{(_sheets.Add(Writer) ? CsvText.SheetByteOrderMark : "")}{csv}");

    private async Task WriteAsync(TextWriter writer, string text)
    {
        try
        {
            await writer.WriteAsync(text);
        }
        catch (IOException) when (_program is not null)
        {
            // The child process closed the pipe early, as a pager does when the user quits.
        }
    }

    /// <summary>Called after each successful statement or command, to end a <c>.once</c> redirection.</summary>
    internal ValueTask EndAsync() => _isOnce ? new ValueTask(CloseAsync()) : default;

    /// <summary>Runs a command in the system shell, attached to this terminal.</summary>
    /// <returns>The command's exit code.</returns>
    internal static int Run(string command)
    {
        using Process process = Start(command, takesInput: false);
        process.WaitForExit();
        return process.ExitCode;
    }

    internal static bool IsLarger(string text, (int Width, int Height) screen)
    {
        string[] lines = text.TrimEnd('\n').Split('\n');
        return lines.Length >= screen.Height || lines.Any(line => CellWidth.Of(line) > screen.Width);
    }

    private static string PagerOf(Terminal terminal) =>
        terminal.Variable(SettingCatalog.Pager.Variable) is { Length: > 0 } ours
            ? ours == "off"
                ? ""
                : ours
            : terminal.Variable("PAGER") is { Length: > 0 } common
                ? common
                : DefaultPager;

    private StreamWriter Pipe(string command) => (_program = Start(command, takesInput: true)).StandardInput;

    private static Process Start(string command, bool takesInput) => Process.Start(StartInfoFor(command, takesInput))!;

    internal static ProcessStartInfo StartInfoFor(string command, bool takesInput)
    {
        // cmd doesn't understand the escapes in an argument list. With /s, it removes only the outer quotes.
        ProcessStartInfo start = OperatingSystem.IsWindows()
            ? new("cmd", $"/s /c \"{command}\"")
            : new("/bin/sh", ["-c", command]);
        if (takesInput)
        {
            // The default on Windows is the console's code page, which lacks most characters.
            (start.RedirectStandardInput, start.StandardInputEncoding) = (true, new UTF8Encoding(false));
        }

        return start;
    }

    private async Task CloseAsync()
    {
        TextWriter? writer = _redirect;
        (_redirect, _isOnce) = (null, false);
        if (writer is not null)
        {
            await CloseAsync(writer);
        }
    }

    private async Task CloseAsync(TextWriter writer)
    {
        try
        {
            await writer.DisposeAsync();
        }
        catch (IOException)
        {
            // The child process has already closed the pipe.
        }

        if (_program is { } program)
        {
            await program.WaitForExitAsync();
            program.Dispose();
            _program = null;
        }
    }
}
