using System.Runtime.InteropServices;
using System.Text;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The interactive shell: prompts, key handling, history and completion.</summary>
internal sealed class InteractiveShell(Invocation run, ShellSession session)
{
    private const string Prompt = "graft> ";
    private const string More = "  ...> ";
    private const string InTransaction = "graft*> ";

    // The environment variables that specify the editor.
    private static readonly string[] Editors = ["VISUAL", "EDITOR"];

    private readonly ShellHistory _history = new();
    private readonly HistoryFile _file = HistoryFile.Of(run.Terminal);
    private readonly ShellKeyReader _keys = new(
        static () => Console.ReadKey(intercept: true),
        static () => Console.KeyAvailable
    );
    private readonly EditLine _line = new();
    private volatile ShellNames _names = ShellNames.None;
    private string _edited = "";

    internal async Task<int> RunAsync(CancellationToken cancellation)
    {
        bool wasCaught = Console.TreatControlCAsInput;
        Console.TreatControlCAsInput = true;
        foreach (string entry in _file.Read())
        {
            _history.Add(entry);
        }

        await run.Terminal.PrintAsync(ShellKeyReader.EnableBracketedPaste);
        try
        {
            run.Inform($"graft {GraftVersion.Text} shell, {run.Seeds}   .help  Ctrl+D quits");
            _ = RefreshNamesAsync(cancellation);
            var statement = new StringBuilder();
            while (!session.IsOver && ReadLine() is { } line)
            {
                if (!session.IsPending && line.Trim() is ".edit" or ".history")
                {
                    Recall(line.Trim());
                    continue;
                }

                statement.Append(statement.Length == 0 ? "" : "\n").Append(line);
                await ProcessLineAsync(line, cancellation);
                if (!session.IsPending)
                {
                    Remember(statement.ToString());
                    statement.Clear();
                }
            }

            return 0;
        }
        finally
        {
            await run.Terminal.PrintAsync(ShellKeyReader.DisableBracketedPaste);
            Console.TreatControlCAsInput = wasCaught;
        }
    }

    // As in other shells, input that starts with a space is not saved.
    private void Remember(string statement)
    {
        if (!statement.StartsWith(' ') && _history.Add(statement.Trim()))
        {
            _file.Add(statement.Trim());
        }
    }

    private void Recall(string command)
    {
        if (command == ".edit")
        {
            _edited = Edit(_history.Entries is [.., var last] ? last : "");
            return;
        }

        run.Terminal.Out.Write(string.Concat(_history.Entries.Select(static entry => $"{entry}\n")));
    }

    // Ctrl+C is read as a key at the prompt, but raises SIGINT while a statement runs. The signal cancels the statement
    // without exiting the shell.
    private async Task ProcessLineAsync(string line, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal =>
        {
            signal.Cancel = true;
            stop.Cancel();
        });
        Console.TreatControlCAsInput = false;
        try
        {
            await session.ProcessLineAsync(line, Confirm, stop.Token);
            if (
                line.StartsWith('.')
                || line.Contains("CREATE", StringComparison.OrdinalIgnoreCase)
                || line.Contains("ALTER", StringComparison.OrdinalIgnoreCase)
                || line.Contains("DROP", StringComparison.OrdinalIgnoreCase)
            )
            {
                // Refresh in the background, so that typing never blocks.
                _ = RefreshNamesAsync(cancellation);
            }
        }
        catch (FailureException exception)
        {
            await session.ReportAsync(exception.Failure);
        }
        finally
        {
            Console.TreatControlCAsInput = true;
        }
    }

    private bool Confirm(string question)
    {
        run.Terminal.Error.Write($"{question}\nRun it? [y/N] ");
        char key = Console.ReadKey(intercept: true).KeyChar;
        run.Terminal.Error.WriteLine(char.IsControl(key) ? "" : key.ToString());
        return key is 'y' or 'Y';
    }

    // A canceled line is cleared. Returns null when the user quits.
    private string? ReadLine()
    {
        string prompt =
            session.IsPending ? More
            : session.IsInTransaction ? InTransaction
            : Prompt;
        _line.Set(_edited);
        _edited = "";
        _history.Rewind();
        while (true)
        {
            Draw(prompt);
            (ConsoleKeyInfo key, string? pasted) = _keys.Next();
            if (pasted is not null)
            {
                _line.Insert(pasted);
                continue;
            }

            switch (ShellKeys.Apply(key, _line, _history))
            {
                case ShellKeyEffect.Enter:
                    _line.End();
                    Draw(prompt);
                    run.Terminal.Out.Write("\n");
                    return _line.Text;
                case ShellKeyEffect.Quit:
                    run.Terminal.Out.Write("\n");
                    return null;
                case ShellKeyEffect.Cancel:
                    run.Terminal.Out.Write(_line.Text.Length == 0 && !session.IsPending ? "\nCtrl+D quits\n" : "^C\n");
                    session.Abandon();
                    prompt = session.IsInTransaction ? InTransaction : Prompt;
                    _line.Set("");
                    break;
                case ShellKeyEffect.Clear:
                    run.Terminal.Out.Write("\e[H\e[J");
                    break;
                case ShellKeyEffect.Complete:
                    Complete();
                    break;
                case ShellKeyEffect.Search:
                    Search();
                    break;
                case ShellKeyEffect.Edit:
                    _line.Set(Edit(_line.Text));
                    break;
                default:
                    break;
            }
        }
    }

    private void Search()
    {
        var search = new HistorySearch(_history.Entries);
        do
        {
            run.Terminal.Out.Write(
                LineView.Draw($"search '{search.Text}': ", search.Found ?? "", (search.Found ?? "").Length, Width())
            );
        } while (_keys.Next() is var (key, pasted) && (pasted is not null || search.Apply(key, _line)));
    }

    // The edited text is placed on the input line, and runs only when the user presses Enter.
    private string Edit(string text)
    {
        using var scratch = new ScratchDirectory();
        string path = scratch.PathOf("statement.sql");
        string editor = Editors.Select(run.Terminal.Variable).FirstOrDefault(static each => !string.IsNullOrEmpty(each))
            ?? "vi";
        File.WriteAllText(path, $"{text}\n");
        run.Terminal.Out.Write(ShellKeyReader.DisableBracketedPaste);
        int code = ShellOutput.Run($"{editor} \"{path}\"");
        run.Terminal.Out.Write(ShellKeyReader.EnableBracketedPaste);
        if (code != 0)
        {
            run.Inform($"editor '{editor}' exited with code {code}; set VISUAL or EDITOR to use another editor");
            return text;
        }

        try
        {
            return StrictTextReader.ReadFile(path).TrimEnd();
        }
        catch (DecodingException invalid)
        {
            run.Warn($"the edit is discarded, because {invalid.Message}");
            return text;
        }
    }

    private void Complete()
    {
        string[] found = ShellCompletion.For(session.Pending + _line.Text[.._line.Cursor], _line.Word, _names);
        string common = ShellCompletion.Common(found);
        if (found.Length == 1)
        {
            _line.ReplaceWord($"{found[0]} ");
        }
        else if (common.Length > _line.Word.Length)
        {
            _line.ReplaceWord(common);
        }
        else if (found.Length > 1)
        {
            run.Terminal.Out.Write($"\n{string.Join("  ", found.Take(40))}\n");
        }
    }

    private void Draw(string prompt) =>
        run.Terminal.Out.Write(LineView.Draw(prompt, _line.Text, _line.Cursor, Width()));

    private int Width() => run.Terminal.Screen()?.Width ?? 80;

    // The names are only used for completion, so ignore errors. The first statement will report an unreachable cluster.
    private async Task RefreshNamesAsync(CancellationToken cancellation)
    {
        try
        {
            _names = await session.NamesAsync(cancellation);
        }
        catch (Exception exception)
            when (exception
                    is FailureException
                        or GraftException
                        or Sqlite.SqlFormatException
                        or OperationCanceledException
            )
        {
            _names = ShellNames.None;
        }
    }
}
