using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>The parameters for starting a process, as raw bytes that need not be valid text.</summary>
/// <param name="Arguments">The arguments. The first is the executable, as specified by the user.</param>
/// <param name="Variables">The environment variables.</param>
/// <param name="Directory">A descriptor of the working directory, or -1 to use the supervisor's.</param>
/// <param name="Files">
/// The supervisor's descriptors for the process's stdin, stdout and stderr, or empty to inherit the supervisor's own.
/// </param>
internal sealed record Launch(byte[][] Arguments, byte[][] Variables, int Directory, int[] Files) : IDisposable
{
    private const byte Slash = (byte)'/';

    /// <summary>
    /// Whether this is a <c>graft exec</c> command, which runs alongside the application with the standard streams of
    /// the <c>graft exec</c> process.
    /// </summary>
    internal bool IsExecCommand => Files.Length > 0;

    /// <summary>The signal that will ask the process to exit.</summary>
    internal int StopSignal { get; private init; } = Linux.Terminate;

    /// <summary>
    /// Creates the parameters for the run's application, which inherits the supervisor's environment, directory and
    /// standard streams.
    /// </summary>
    internal static Launch Program(string[] command, int stopSignal) =>
        new([.. command.Select(Encoding.UTF8.GetBytes)], ReadOwnVariables(), -1, []) { StopSignal = stopSignal };

    /// <summary>
    /// Returns the environment that the supervisor inherited from the node and passes to the application.
    /// </summary>
    internal static byte[][] ReadOwnVariables() => Split(File.ReadAllBytes("/proc/self/environ"));

    /// <summary>Splits a sequence of null-terminated strings, as found in /proc files.</summary>
    internal static byte[][] Split(ReadOnlySpan<byte> texts)
    {
        var split = new List<byte[]>();
        while (!texts.IsEmpty)
        {
            int end = texts.IndexOf((byte)0);
            split.Add(texts[..(end < 0 ? texts.Length : end)].ToArray());
            texts = end < 0 ? [] : texts[(end + 1)..];
        }

        return [.. split];
    }

    /// <summary>Returns the candidate executable paths, in the order of the process's own PATH.</summary>
    internal byte[][] FindPrograms()
    {
        byte[] name = Arguments[0];
        if (name.Length == 0 || name.Contains(Slash))
        {
            return [name];
        }

        return
        [
            .. Encoding
                .Latin1.GetString(FindFolders())
                .Split(':')
                .Select(folder =>
                    (byte[])[.. Encoding.Latin1.GetBytes(folder.Length == 0 ? "." : folder), Slash, .. name]
                ),
        ];
    }

    /// <summary>Returns a human-readable reason that the process failed to start.</summary>
    /// <param name="error">The errno value.</param>
    internal string Explain(int error)
    {
        string name = Encoding.UTF8.GetString(Arguments[0]);
        return error == Linux.NoEntry && !name.Contains('/', StringComparison.Ordinal)
            ? $"{name}: command not found in PATH ({Encoding.UTF8.GetString(FindFolders())})"
            : $"{name}: {Linux.Describe(error)}";
    }

    /// <summary>Closes the descriptors.</summary>
    public void Dispose()
    {
        foreach (int file in Files.Append(Directory).Where(file => file >= 0))
        {
            Linux.Call(SystemCall.Close, file);
        }
    }

    private ReadOnlySpan<byte> FindFolders() =>
        Array.Find(Variables, variable => variable.AsSpan().StartsWith("PATH="u8)) is { } path
            ? path.AsSpan("PATH=".Length)
            : "/bin:/usr/bin"u8;
}
