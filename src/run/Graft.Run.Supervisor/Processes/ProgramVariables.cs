namespace Graft.Run.Supervisor;

/// <summary>Builds the environment for a command that root invoked and that runs as the application's user.</summary>
internal static class ProgramVariables
{
    /// <summary>
    /// Merges the environments. The invoker's variables take precedence, as in <c>NAME=value graft exec</c>, and
    /// variables that only the application has, such as service settings, are added. User-specific variables come from
    /// the application, or the command's files would end up in root's home directory.
    /// </summary>
    internal static byte[][] Join(byte[][] invoker, byte[][] program)
    {
        byte[][] kept = [.. invoker.Where(static variable => !IsOfUser(variable))];
        return
        [
            .. kept,
            .. program.Where(variable => !Array.Exists(kept, other => NameOf(other).SequenceEqual(NameOf(variable)))),
        ];
    }

    private static bool IsOfUser(byte[] variable)
    {
        ReadOnlySpan<byte> name = NameOf(variable);
        return name.SequenceEqual("HOME"u8)
            || name.SequenceEqual("USER"u8)
            || name.SequenceEqual("LOGNAME"u8)
            || name.SequenceEqual("SHELL"u8)
            || name.SequenceEqual("MAIL"u8)
            || name.StartsWith("XDG_"u8);
    }

    private static ReadOnlySpan<byte> NameOf(byte[] variable)
    {
        int end = Array.IndexOf(variable, (byte)'=');
        return variable.AsSpan(0, end < 0 ? variable.Length : end);
    }
}
