using Graft.Network;

namespace Graft.Cli;

/// <summary>Probes the cluster to find out what a backup, restore, dump or query acts on.</summary>
/// <remarks>
/// The order of the probes matters: a named database's accounts can't log in to the default database, and an embedded
/// node serves no HTTP.
/// </remarks>
internal static class TargetResolver
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Distinguishes a named database from a database of a <c>graft run</c> application.</summary>
    /// <remarks>Sends no request if no database is selected, because the node then chooses the data.</remarks>
    internal static async Task<CommandTarget> ForReadAsync(Invocation run, CancellationToken cancellation)
    {
        var database = new CommandTarget(TargetKind.Database, run);
        if (run.Selection.Text is not { } name)
        {
            return database;
        }

        Invocation root = run.ForDatabase(null);
        var application = new CommandTarget(TargetKind.Application, root) { File = name };
        bool isNamed = run.Database is not null && GroupNames.IsValid(name);
        try
        {
            await DescribeAsync(isNamed ? run : root, cancellation);
            return !isNamed && await HasApplicationAsync(root, cancellation) ? application : database;
        }
        catch (FailureException failed) when (isNamed && failed.Failure.Code is FailureCode.Refused or FailureCode.Auth)
        {
            try
            {
                if (await HasApplicationAsync(root, cancellation))
                {
                    return application;
                }
            }
            catch (FailureException)
            {
                // An embedded node serves no HTTP. The first error names the database.
            }

            throw;
        }
    }

    /// <summary>Returns the target of a backup.</summary>
    internal static async Task<CommandTarget> ForBackupAsync(Invocation run, bool isAll, CancellationToken cancellation)
    {
        Invocation root = run.ForDatabase(null);
        if (isAll)
        {
            return new(
                await HasStateMachineAsync(root, cancellation) ? TargetKind.StateMachine
                    : await HasApplicationAsync(root, cancellation) ? TargetKind.Application
                    : TargetKind.Cluster,
                root
            );
        }

        CommandTarget target;
        try
        {
            target = await ForReadAsync(run, cancellation);
        }
        catch (FailureException failed) when (failed.Failure.Code == FailureCode.Refused)
        {
            if (await HasStateMachineAsync(root, cancellation))
            {
                throw NoSql();
            }

            throw;
        }

        return target.Run.Selection is not { Name: null, Id: null }
            || !await HasStateMachineAsync(target.Run, cancellation)
                ? target
            : run.DatabaseFlag is null ? new(TargetKind.StateMachine, target.Run)
            : throw NoSql();
    }

    /// <summary>Returns the target of a restore.</summary>
    internal static async Task<CommandTarget> ForRestoreAsync(
        Invocation run,
        RestoreRequest request,
        CancellationToken cancellation
    )
    {
        run = request.IsAll ? run.ForDatabase(null) : run;
        if (request.Kind == RestoreSource.StateBackup || request.Destination is not null)
        {
            return new(request.Kind == RestoreSource.StateBackup ? TargetKind.StateMachine : TargetKind.LocalPath, run);
        }

        if (request.IsAll || request.IsByName)
        {
            if (!await HasApplicationAsync(run.ForDatabase(null), cancellation))
            {
                return new(TargetKind.Cluster, run);
            }

            if (request.IsAll || request.NewName is not null)
            {
                throw Failure.Usage(
                    request.IsAll
                        ? "--all doesn't apply to graft run, whose restore includes everything by default"
                        : "--as doesn't apply to graft run; use --database"
                );
            }
        }

        bool isApplication = request.Kind == RestoreSource.EncryptedApplication;
        try
        {
            run = isApplication ? run.ForDatabase(null) : (await ForReadAsync(run, cancellation)).Run;
        }
        catch (FailureException absent)
            when (absent.Failure.Code == FailureCode.Refused && request.Kind == RestoreSource.BundledDatabase)
        {
            // Creating the database needs an administrator, whereas its own accounts may replace an existing one.
            return new(TargetKind.Cluster, run);
        }

        if (run.IsDatabaseSelected && request.Selection.Root is null)
        {
            return new(TargetKind.Database, run);
        }

        await using var connection = new Connection(run);
        string? requiredBy = isApplication ? "the backup of an application" : request.Selection.Flag;
        ProgramTarget? program = await ProgramTarget.FindAsync(run, connection, requiredBy, cancellation);
        return new(program is null ? TargetKind.Database : TargetKind.Application, run) { Program = program };
    }

    /// <summary>Returns the application's name, or null if the first node that responds runs none.</summary>
    internal static async Task<string?> FindApplicationAsync(
        Invocation run,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        foreach (NodeAddress seed in run.Seeds.Addresses)
        {
            // The caller reports its own error if no node responds.
            if (await NodeReport.TryReadVitalsAsync(run, seed, timeout, cancellation) is { } vitals)
            {
                return vitals.Program.Length > 0 ? vitals.Program : null;
            }
        }

        return null;
    }

    private static FailureException NoSql() =>
        Failure.Usage("--database can't be used, because this cluster has no SQL database");

    // Every state machine serves this call, and its failure is diagnosed.
    private static async Task DescribeAsync(Invocation run, CancellationToken cancellation)
    {
        await using var connection = new Connection(run);
        await connection.CallAsync(
            CallKind.Read,
            static async (client, cancel) => await client.DescribeAsync(default, cancel),
            cancellation
        );
    }

    private static async Task<bool> HasApplicationAsync(Invocation run, CancellationToken cancellation)
    {
        await using var connection = new Connection(run);
        return await ProgramTarget.ExistsAsync(run, connection, cancellation);
    }

    // Returns whether the first node that responds serves backups of an application's own state machines.
    private static async Task<bool> HasStateMachineAsync(Invocation run, CancellationToken cancellation)
    {
        TimeSpan share = run.Timeout / (2 * run.Seeds.Addresses.Length);
        if (await ProbeAsync(run, share < ProbeTimeout ? share : ProbeTimeout, cancellation) is { } isSupported)
        {
            return isSupported;
        }

        await DescribeAsync(run, cancellation);
        return await ProbeAsync(run, run.Timeout, cancellation)
            ?? throw new FailureException(
                cancellation.IsCancellationRequested
                    ? new Failure(FailureCode.Interrupted, "interrupted; nothing was written")
                    : new Failure(FailureCode.Unreachable, "no node responded to the backup request in time")
                    {
                        Facts = [$"tried {run.Seeds}", "retry the backup, or increase --timeout"],
                        IsRetryable = true,
                    }
            );
    }

    // Returns null if no node responds.
    private static async Task<bool?> ProbeAsync(Invocation run, TimeSpan timeout, CancellationToken cancellation)
    {
        foreach (NodeAddress node in run.Seeds.Addresses)
        {
            if (await BackupProbe.AskAsync(run, node, timeout, cancellation) is ({ } isSupported, _))
            {
                return isSupported;
            }
        }

        return null;
    }
}
