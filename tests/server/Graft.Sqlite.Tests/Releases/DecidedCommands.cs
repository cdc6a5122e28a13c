using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Applies commands and describes their results, in the frozen format of the replay corpus.</summary>
internal static class DecidedCommands
{
    private const int TextLengthMax = 80;

    /// <summary>
    /// Applies commands to a new database, and returns a line for each. After a command that halts the state machine,
    /// the others continue on another new database.
    /// </summary>
    internal static async Task<string[]> DecideAsync(Func<Task<TestDatabase>> open, IEnumerable<byte[]> commands)
    {
        var lines = new List<string>();
        TestDatabase database = await open();
        try
        {
            foreach (byte[] command in commands)
            {
                try
                {
                    lines.Add(await DecideAsync(database, command));
                }
                catch (ApplyHaltedException)
                {
                    lines.Add("halts");
                    TestDatabase halted = database;
                    database = await open();
                    await halted.DisposeAsync();
                }
            }
        }
        finally
        {
            await database.DisposeAsync();
        }

        return [.. lines];
    }

    // SqlErrorsTests covers the wording of errors. The line has all else: codes, rows, steps, and what is stored.
    private static async Task<string> DecideAsync(TestDatabase database, byte[] command)
    {
        SqlAnswer answer = SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(command))[0]);
        await database.CommitAsync();
        uint digest = (uint)(await database.DigestAsync() & uint.MaxValue);
        var line = new StringBuilder();
        line.Append(CultureInfo.InvariantCulture, $"{answer.Steps} steps; digest {digest:x8}; ");
        line.Append(CultureInfo.InvariantCulture, $"refused {answer.Refusal?.Code ?? 0}");
        foreach (SqlResult result in answer.Results)
        {
            string text = result is SqlFailure failure
                ? string.Create(CultureInfo.InvariantCulture, $"error {failure.Code}")
                : Abbreviate(TestDatabase.Text(result).Replace("\n", " / ", StringComparison.Ordinal));
            line.Append("; ").Append(text);
        }

        return line.ToString();
    }

    // A hash stands for what is too long or isn't printable.
    private static string Abbreviate(string text)
    {
        string start = string.Concat(text.Take(TextLengthMax).TakeWhile(static c => c is >= ' ' and <= '~'));
        return start.Length == text.Length
            ? text
            : $"{start}...{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4)}";
    }
}
