using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>
/// Checks that no call into a package can deadlock under a single-threaded synchronization context, by following the
/// compiled calls from every entry point to the first await.
/// </summary>
public sealed class CallerContextTests
{
    private const string CallerContext = "Graft.CallerContext";

    // Applications also reach internal classes through these interfaces and base classes.
    private static readonly string[] ServicePrefixes =
    [
        "Graft.Coordination.IGraft",
        "Graft.Coordination.IReplicated",
        "Microsoft.AspNetCore.DataProtection.",
        "Microsoft.EntityFrameworkCore.",
        "Microsoft.Extensions.",
        "System.Data.",
    ];

    // These methods run their delegate outside the caller's context.
    private static readonly string[] Dispatchers =
    [
        "Graft.CallerContext.Run",
        "Graft.Client.SyncOverAsync.RunAsync",
        "Graft.Client.SyncOverAsync.Wait",
        "Graft.Data.CallSerializer.RunAsync",
        "Graft.Data.CommandRunner.RunAsync",
        "Graft.Data.GraftConnection.RunWithRetryAsync",
        "Graft.DataProtection.GraftXmlRepository.Wait",
        "Graft.EntityFrameworkCore.MigrationLock.Wait",
        "Graft.GroupInbox.InvokeAsync",
        "Graft.GroupInbox.Post",
        "Graft.GroupInbox.PostRoutine",
        "Graft.Network.Roster.ctor",
        "Graft.NodeScheduler.Start",
        "Microsoft.AspNetCore.Builder.UseExtensions.Use",
        "Microsoft.EntityFrameworkCore.GraftDatabaseFacadeExtensions.InTransactionAsync",
        "System.Threading.Tasks.Task.Run",
    ];

    private static readonly CompiledMethod[] Methods =
    [
        .. Repository
            .Projects()
            .Where(static name =>
                File.Exists(Path.Combine(Repository.Root, SourceTree.FolderOf(name), "PublicAPI.Shipped.txt"))
            )
            .Where(static name => !name.StartsWith("Graft.Simulation", StringComparison.Ordinal))
            .SelectMany(CallGraph.Of),
    ];

    private static readonly ILookup<MethodName, CompiledMethod> Targets = Methods
        .SelectMany(
            static method =>
                method
                    .Bases.Where(static type => type.StartsWith("Graft.", StringComparison.Ordinal))
                    .Append(method.Name.Type),
            static (method, type) => (Name: method.Name with { Type = type }, Method: method)
        )
        .ToLookup(static each => each.Name, static each => each.Method);

    [Fact]
    public void No_entry_point_awaits_on_the_callers_context()
    {
        CompiledMethod[] entries = [.. Methods.Where(IsEntry)];

        Assert.Contains(entries, static entry => entry.Name is { Type: "Graft.GraftNode", Name: "DisposeAsync" });
        Assert.Contains(Methods, static method => FindAwaits(method, []).Any());
        Repository.AssertNone(
            from entry in entries
            from found in FindAwaits(entry, [])
            select $"{found.Place}: {found.Name.Name} awaits on the context of the caller of "
                + $"{entry.Name.Type}.{entry.Name.Name}. Call CallerContext.Leave, Run or DetachAsync first."
        );
    }

    [Fact]
    public void Only_async_methods_rely_on_the_runtime_to_restore_the_context() =>
        Repository.AssertNone(
            from method in Methods
            where method.Calls.Any(static call => call.Target is { Type: CallerContext, Name: "Leave" })
            where IsIterator(method) || !method.Calls.Any(static call => IsAwait(call.Target))
            select $"{method.Place}: use CallerContext.Run, or DetachAsync for an iterator."
        );

    private static bool IsEntry(CompiledMethod method) =>
        method.IsPublic
        || method.Bases.Any(static type =>
            ServicePrefixes.Any(prefix => type.StartsWith(prefix, StringComparison.Ordinal))
        );

    private static bool IsAwait(MethodName call) => call.Name is "AwaitUnsafeOnCompleted" or "AwaitOnCompleted";

    private static bool IsIterator(CompiledMethod method) =>
        method.Calls.Any(static call =>
            call.Target.Type == "System.Runtime.CompilerServices.AsyncIteratorMethodBuilder"
        );

    // Returns the first method on each path that awaits before the caller's context has been hidden.
    private static IEnumerable<CompiledMethod> FindAwaits(CompiledMethod method, HashSet<CompiledMethod> seen)
    {
        if (!seen.Add(method))
        {
            return [];
        }

        (MethodName Target, bool IsDelegate)[] calls =
        [
            .. method.Calls.TakeWhile(static call =>
                call.Target is not { Type: CallerContext, Name: "Leave" or "Suspend" }
            ),
        ];
        bool dispatches = calls.Any(static call => Dispatchers.Contains($"{call.Target.Type}.{call.Target.Name}"));
        bool detaches = calls.Any(static call => call.Target is { Type: CallerContext, Name: "DetachAsync" });
        return calls.Any(static call => IsAwait(call.Target))
            ? [method]
            : calls
                .Where(call => !(call.IsDelegate && dispatches))
                .SelectMany(static call => Targets[call.Target])
                .Where(static target => !IsEntry(target))
                .SelectMany(target => FindAwaits(target, seen))
                .Where(found => !(detaches && IsIterator(found)));
    }
}
