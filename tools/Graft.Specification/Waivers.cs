using System.IO.Enumeration;

namespace Graft.Specification;

/// <summary>The allowed failures and their reasons, read from waivers.txt.</summary>
internal sealed class Waivers
{
    private readonly List<Waiver> _waivers = [];

    internal Waivers()
    {
        using var lines = new StreamReader(typeof(Waivers).Assembly.GetManifestResourceStream("waivers.txt"));
        string reason = null;
        while (lines.ReadLine() is { } line)
        {
            if (line.StartsWith("- ", StringComparison.Ordinal))
            {
                reason = line[2..];
            }
            else if (reason is not null && line.Length > 0)
            {
                string[] parts = line.Split(": ", 2);
                string message = parts.ElementAtOrDefault(1)?.Trim() ?? "";
                _waivers.Add(new Waiver(reason, line.Trim(), parts[0].Trim(), message));
            }
        }
    }

    /// <summary>The lines that no failure has matched.</summary>
    internal IEnumerable<string> Unused =>
        _waivers.Where(static waiver => waiver.Uses == 0).Select(static waiver => waiver.Line);

    /// <summary>Returns the reason why a failure is allowed; null if it isn't.</summary>
    internal string Find(Result failed)
    {
        Waiver found = _waivers.Find(waiver =>
            FileSystemName.MatchesSimpleExpression(waiver.Test, failed.Test)
            && failed.Message.Contains(waiver.Message, StringComparison.Ordinal)
        );
        if (found is not null)
        {
            found.Uses++;
        }

        return found?.Reason;
    }

    private sealed record Waiver(string Reason, string Line, string Test, string Message)
    {
        internal int Uses { get; set; }
    }
}
