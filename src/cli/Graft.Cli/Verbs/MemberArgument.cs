using System.CommandLine;
using System.CommandLine.Completions;
using Graft.Network;

namespace Graft.Cli;

/// <summary>An argument that names a member. Tab completion queries the cluster for the names.</summary>
internal static class MemberArgument
{
    // Short, because the user is waiting for the completion.
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Adds completion by member name, or by address for unnamed members.</summary>
    internal static Argument<T> Of<T>(VerbBuilder verbs, Argument<T> argument)
    {
        argument.CompletionSources.Add(context => Names(verbs, context));
        return argument;
    }

    private static IEnumerable<CompletionItem> Names(VerbBuilder verbs, CompletionContext context)
    {
        try
        {
#pragma warning disable VSTHRD002 // Completion is synchronous, and nothing else waits for this thread.
            GroupInfo? seen = Task.Run(() => TryDescribeAsync(verbs.RunOf(context.ParseResult)))
                .GetAwaiter()
                .GetResult();
#pragma warning restore VSTHRD002
            return seen is null
                ? []
                :
                [
                    .. seen
                        .Membership.Members.ToArray()
                        .Select(member => NodeNames.Find(member.Id, seen.Addresses))
                        .Select(static found => new CompletionItem(found.Name.Length > 0 ? found.Name : found.Address)),
                ];
        }
        catch (FailureException)
        {
            // The command line is invalid so far. The error is reported when the command runs.
            return [];
        }
    }

    private static async Task<GroupInfo?> TryDescribeAsync(Invocation run)
    {
        await using var connection = new Connection(run);
        try
        {
            return await connection.Client.DescribeAsync(QueryTimeout, CancellationToken.None);
        }
        catch (GraftException)
        {
            return null;
        }
    }
}
