using Graft.Network;
using Graft.Run;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Reports the <c>graft run</c> options that the nodes must share, and checks the files they name.</summary>
internal sealed class RunOptionFacts(ProgramOptions options) : IFactSource
{
    private readonly ApplicationFiles _files = new(options, SystemCalls.Current);

    public NodeVitals AddFacts(NodeVitals vitals)
    {
        vitals = _files.AddFacts(vitals);
        vitals = SharedSettingRules.Databases.Set(vitals, Join(options.Databases.Select(static each => each.Name)));
        vitals = SharedSettingRules.Directories.Set(vitals, Join(options.Roots.Select(static each => each.Name)));
        vitals = SharedSettingRules.Ports.Set(
            vitals,
            Join(options.Doors.Select(static each => $"{each.Rule.ProgramPort}"))
        );

        // The order of patterns matters.
        return SharedSettingRules.Excludes.Set(vitals, string.Join(' ', options.Excludes));

        static string Join(IEnumerable<string> names) =>
            string.Join(' ', new SortedSet<string>(names, StringComparer.Ordinal));
    }
}
