namespace Graft.Cli;

/// <summary>The names of commands for which flags and configuration files are read differently.</summary>
internal static class VerbNames
{
    internal const string Start = "start";
    internal const string Run = "run";
    internal const string UseContext = "use-context";
    internal const string SetContext = "set-context";
}
