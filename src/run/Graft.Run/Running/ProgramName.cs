namespace Graft.Run;

/// <summary>Derives an application's display name from its command line.</summary>
internal static class ProgramName
{
    /// <summary>Returns the file name of the executable, skipping launchers such as <c>env</c>.</summary>
    /// <remarks>A launcher with options isn't skipped, because an option's value may look like a command.</remarks>
    internal static string Of(IReadOnlyList<string> command)
    {
        string name = Path.GetFileName(command[0]);
        foreach (string word in command.Skip(1))
        {
            if (name is not ("env" or "nice" or "nohup" or "setsid") || word.StartsWith('-'))
            {
                break;
            }

            if (!word.Contains('=', StringComparison.Ordinal) && Path.GetFileName(word) is { Length: > 0 } launched)
            {
                name = launched;
            }
        }

        return name;
    }
}
