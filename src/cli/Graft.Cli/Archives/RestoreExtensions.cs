using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Matches what a database's schema needs with the extensions of a cluster's nodes.</summary>
/// <param name="known">The extensions whose functions and modules are known. Later versions come last.</param>
/// <param name="nodes">The reports of the responding nodes that store data.</param>
internal sealed class RestoreExtensions(
    (string Label, string[] Names)[] known,
    (string Name, NodeVitals Vitals)[] nodes
)
{
    /// <summary>Returns the needs that a list doesn't meet. An unknown extension may meet any need.</summary>
    internal SchemaNeed[] FindUnmet(IEnumerable<SchemaNeed> needs, ExtensionList list)
    {
        // A name that two extensions define is excluded.
        return
        [
            .. needs.Where(need =>
                need.Kind == SchemaNeed.Collation
                || (
                    list.Labels.All(label => NamesOf(label) is not null)
                    && list.Labels.Count(label => Defines(label, need)) != 1
                )
            ),
        ];

        bool Defines(string label, SchemaNeed need) =>
            NamesOf(label)!.Concat(list.DeclaredFor(label)).Contains(need.Name, StringComparer.Ordinal);
    }

    /// <summary>Adds the extensions that a schema needs to a list. Returns null if there are none to add.</summary>
    internal ExtensionList? Infer(IReadOnlyList<SchemaNeed> needs, ExtensionList enabled)
    {
        ExtensionList list = enabled;
        foreach ((string label, string[] names) in Enumerable.Reverse(known))
        {
            // Only release 0.5.0 wrote backups without the setting, and its databases' extensions shared no name.
            if (
                Array.Exists(FindUnmet(needs, list), need =>
                    need.Kind != SchemaNeed.Collation && names.Contains(need.Name)
                ) && !list.Labels.Any(other => NamesOf(other)?.Any(names.Contains) == true)
            )
            {
                list = ExtensionList.TryParse(list.Labels.Count == 0 ? label : $"{list},{label}") ?? list;
            }
        }

        return list == enabled ? null : list;
    }

    /// <summary>Checks that the extensions that a database will have are on all nodes, and are sufficient.</summary>
    /// <param name="run">The invocation for the database.</param>
    /// <param name="needs">What the schema needs.</param>
    /// <param name="plan">The plan for the database's settings.</param>
    /// <param name="target">The database before the restore.</param>
    /// <returns>The unmet needs, which the caller must report.</returns>
    /// <exception cref="FailureException">An extension is missing, or can't be enabled.</exception>
    internal SchemaNeed[] Check(
        Invocation run,
        IReadOnlyList<SchemaNeed> needs,
        MetadataRestore plan,
        RestoreTarget target
    )
    {
        ExtensionList enabled = plan.Extensions ?? target.Extensions ?? ExtensionList.None;
        ThrowIfLacking(enabled);
        SchemaNeed[] unmet = FindUnmet(needs, enabled);
        bool preventsLoad = Array.Exists(unmet, static need => need.PreventsLoad && need.Kind != SchemaNeed.Collation);
        if (!preventsLoad || plan.SourceExtensions is not { } used || enabled.Includes(used))
        {
            return unmet;
        }

        if (target.Extensions is null)
        {
            throw Refuse(
                $"the cluster can't enable the extensions {used}",
                ["enabling them requires effects replication, and an upgrade that is final"],
                "restore into a cluster that uses effects replication"
            );
        }

        ThrowIfLacking(used);
        throw Refuse(
            $"the data needs extensions={used}, but the target keeps extensions={enabled}",
            unmet.Select(static need => need.Warning),
            $"graft configuration set extensions={used}{run.Seeds.CommandSuffix}"
        );
    }

    private static FailureException Refuse(string message, IEnumerable<string> facts, string hint) =>
        new(new Failure(FailureCode.Refused, message) { Facts = [.. facts], Hints = [hint] });

    private string[]? NamesOf(string label) => Array.Find(known, each => each.Label == label).Names;

    private void ThrowIfLacking(ExtensionList list)
    {
        (string Name, string[] Missing)[] lacking =
        [
            .. nodes
                .Select(node => (node.Name, Missing: list.MissingFrom(ExtensionFacts.Loaded.Text(node.Vitals))))
                .Where(static node => node.Missing.Length > 0),
        ];
        if (lacking.Length > 0)
        {
            IEnumerable<string> labels = lacking
                .SelectMany(static node => node.Missing)
                .Distinct(StringComparer.Ordinal);
            throw Refuse(
                "a node lacks an extension that the database uses",
                lacking.Select(static node => $"{node.Name} lacks {string.Join(", ", node.Missing)}"),
                $"restart these nodes with {ExtensionList.FlagsOf(labels)}"
            );
        }
    }
}
