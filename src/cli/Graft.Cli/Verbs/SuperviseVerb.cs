using Graft.Run.Supervisor;

namespace Graft.Cli;

/// <summary>The hidden command that <c>graft run</c> uses to start an application's supervisor.</summary>
internal static class SuperviseVerb
{
    internal const string Name = "supervise";

    /// <summary>The reason that <c>graft run</c> is unsupported on this machine, or null if there is none.</summary>
    internal static string? WhyNot => SupervisorCommand.UnsupportedReason;

    internal static int Run(string[] arguments) => SupervisorCommand.Run(arguments);
}
