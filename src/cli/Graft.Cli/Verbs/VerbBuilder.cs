using System.CommandLine;

namespace Graft.Cli;

/// <summary>Attaches actions to commands, with the global flags already parsed.</summary>
internal sealed class VerbBuilder(Globals globals, Terminal terminal)
{
    internal GraftVerb With(GraftVerb verb, Func<Invocation, CancellationToken, Task<int>> run)
    {
        verb.SetAction(
            async (parsed, cancellation) =>
            {
                var invocation = new Invocation(parsed, globals, terminal);
                try
                {
                    return await OlderSeeds.ExplainFailureAsync(invocation, run, cancellation);
                }
                catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
                {
                    throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted"));
                }
                catch (FailureException failed)
                    when (invocation.SpecifiedDatabase is { } name && GroupNames.IsValid(name))
                {
                    throw new FailureException(invocation.Selection.Apply(ExplainLogin(invocation, failed.Failure)));
                }
            }
        );
        return verb;
    }

    /// <summary>Attaches an action that connects to the cluster.</summary>
    internal GraftVerb Calling(GraftVerb verb, Func<Invocation, Connection, CancellationToken, Task<int>> run) =>
        With(verb, async (invocation, cancellation) =>
        {
            await using var connection = new Connection(invocation);
            return await run(invocation, connection, cancellation);
        });

    /// <summary>
    /// Creates an invocation for tab completion from a partial command line, without prompting for a password.
    /// </summary>
    internal Invocation RunOf(ParseResult typed) => new(typed, globals, terminal with { IsInputTerminal = false });

    /// <summary>Returns the settings that a node started in this directory would use.</summary>
    internal Settings SettingsOfNodes(Invocation run) => Settings.Of(run.Typed, globals, terminal, SettingUse.Nodes);

    /// <summary>Returns the paths of the applicable configuration files, whether or not they exist.</summary>
    internal string[] FilesOf(Invocation run, SettingUse use) =>
        ConfigFiles.Find(run.Typed.GetValue(globals.Config), terminal, use).Paths;

    /// <summary>Returns the context names for completion, or none if a file can't be read.</summary>
    internal string[] ContextNames() => Globals.ContextNames(terminal);

    // A node reports an account of another database as an invalid login.
    private static Failure ExplainLogin(Invocation run, Failure failure) =>
        failure.Code == FailureCode.Auth
        && !run.IsDatabaseSelected
        && !GroupNames.IsDefault(run.SpecifiedDatabase)
        && !failure.Facts.Contains(Connection.NeedsAdministrator, StringComparer.Ordinal)
            ? failure with
            {
                Facts = failure.Facts.Add(
                    "this command covers the cluster, and needs an account of the default database"
                ),
            }
            : failure;
}
