using System.Text;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Reads passwords and other secrets from sources that other users can't observe.</summary>
internal static class SecretText
{
    private const char ControlC = '\u0003';

    /// <summary>Returns the first line of a secret or token file that is not empty, a comment or <c>*</c>.</summary>
    /// <exception cref="FailureException">The file can't be read, or has no such line.</exception>
    internal static string ReadFile(string path) => FindSecret(ReadLines(path))?.Trim() ?? throw Empty(path);

    /// <summary>Returns the password on the first line of a file that is not empty.</summary>
    /// <remarks>
    /// Release 0.6.0 read a password file like a secret file. If that gives another password than the first line, the
    /// existing account probably has it, so a login keeps using it. A new password must not be ambiguous.
    /// </remarks>
    /// <exception cref="FailureException">The file can't be read, is empty, or is ambiguous.</exception>
    internal static string ReadPassword(Terminal terminal, string path, bool isNew)
    {
        string[] lines = ReadLines(path);
        string first = lines.FirstOrDefault() ?? throw Empty(path);
        string line = FindSecret(lines) ?? first;
        string password = line.Trim();
        if (password == first)
        {
            return password;
        }

        string problem =
            line != first
                ? $"the first line of '{path}' could be a comment or the password"
                : $"the password in '{path}' starts or ends with whitespace";
        if (isNew)
        {
            throw Failure.Usage($"{problem}; leave only the password in the file, or set GRAFT_NEW_PASSWORD instead");
        }

        terminal.Error.WriteLine(
            PlainText.Of(
                $"warning: {problem}, and graft ignores that {(line != first ? "line" : "whitespace")}; leave only "
                    + "the password in the file, or set GRAFT_PASSWORD instead"
            )
        );
        return password;
    }

    /// <summary>Whether a cluster secret file contains the <c>*</c> line, which admits any caller.</summary>
    internal static bool HasWildcard(string path) => Array.Exists(ReadLines(path), static line => line.Trim() == "*");

    /// <summary>Reads a password from an environment variable.</summary>
    /// <returns>Null if no password is set.</returns>
    /// <exception cref="FailureException">The value was not valid UTF-8.</exception>
    internal static string? ReadVariable(Terminal terminal, string name) =>
        terminal.Variable(name) is { Length: > 0 } text ? EnsureValidUtf8(text, terminal.SourceOf(name)) : null;

    /// <summary>Prompts for a secret, with echo turned off.</summary>
    /// <returns>Null if the input is not a terminal, or nothing was entered.</returns>
    /// <exception cref="FailureException">The user pressed Ctrl+C.</exception>
    internal static string? Prompt(Terminal terminal, string question)
    {
        if (!terminal.IsInputTerminal)
        {
            return null;
        }

        // A signal can't end the blocking read, so read Ctrl+C as a key.
        bool wasKey = Console.TreatControlCAsInput;
        Console.TreatControlCAsInput = true;
        terminal.Error.Write(question);
        var text = new StringBuilder();
        ConsoleKeyInfo key;
        while ((key = Console.ReadKey(intercept: true)) is not ({ Key: ConsoleKey.Enter } or { KeyChar: ControlC }))
        {
            if (key.Key == ConsoleKey.Backspace)
            {
                text.Length = Math.Max(0, text.Length - 1);
            }
            else if (!char.IsControl(key.KeyChar))
            {
                text.Append(key.KeyChar);
            }
        }

        Console.TreatControlCAsInput = wasKey;
        terminal.Error.WriteLine();
        if (key.KeyChar == ControlC)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted"));
        }

        return text.Length > 0 ? EnsureValidUtf8(text.ToString(), "the input") : null;
    }

    // .NET decodes environment variables and keyboard input as UTF-8, and substitutes U+FFFD for invalid bytes.
    private static string EnsureValidUtf8(string text, string source) =>
        !text.Contains('\uFFFD', StringComparison.Ordinal)
            ? text
            : throw Failure.Usage(
                $"{source} is not valid UTF-8. Save the password in a UTF-8 file and use --password-file, or "
                    + "--new-password-file for a new password"
            );

    private static string? FindSecret(string[] lines) =>
        Array.Find(lines, static line => line.Trim() is not ("*" or ['#', ..]));

    private static FailureException Empty(string path) => Failure.Usage($"the file '{path}' is empty");

    // Omits blank lines.
    private static string[] ReadLines(string path)
    {
        try
        {
            return [.. StrictTextReader.ReadFile(path).Split('\n', '\r').Where(static line => line.Trim().Length > 0)];
        }
        catch (IOException) when (!Path.Exists(path) && MisplacedSecret.MayBePassword(path))
        {
            throw Failure.Usage(
                "can't find the file with the password, token or secret. Its name isn't shown, because you may have "
                    + "passed the secret instead of a path"
            );
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"can't read the file '{path}'") { Facts = [exception.Message] }
            );
        }
    }
}
