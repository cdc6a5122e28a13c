namespace Graft.Cli;

/// <summary>Builds the command line to start another process of this executable.</summary>
internal static class OwnProgram
{
    /// <summary>Returns the executable followed by its arguments.</summary>
    internal static IReadOnlyList<string> CommandFor(params IEnumerable<string> arguments)
    {
        string program = Environment.ProcessPath ?? "dotnet";
        bool isHost = Path.GetFileNameWithoutExtension(program).Equals("dotnet", StringComparison.OrdinalIgnoreCase);
        return isHost
            ? [program, Path.Join(AppContext.BaseDirectory, "Graft.Cli.dll"), .. arguments]
            : [program, .. arguments];
    }
}
