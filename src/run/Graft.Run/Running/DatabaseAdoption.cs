namespace Graft.Run;

/// <summary>
/// Chooses which machine's file provides the initial contents of a database or directory that the cluster doesn't have
/// yet.
/// </summary>
/// <remarks>
/// SQLite files can't be merged, and an application that finds no database file creates an empty one. So the
/// application doesn't start until every machine that could affect the choice has responded.
/// </remarks>
internal static class DatabaseAdoption
{
    /// <summary>
    /// For a new cluster, chooses a machine that has all databases of the others, or that the operator has chosen.
    /// </summary>
    /// <param name="database">The name of the database.</param>
    /// <param name="machines">The machines, in the order of <c>-c</c>.</param>
    /// <param name="isDirectory">Whether the name is that of a replicated directory.</param>
    /// <returns>Null if no machine has the file.</returns>
    /// <exception cref="IOException">The application can't start yet. The message gives the reason.</exception>
    internal static MachineFiles? ChooseAtFirstStart(
        string database,
        IReadOnlyList<MachineFiles> machines,
        bool isDirectory = false
    )
    {
        MachineFiles[] candidates = [.. machines.Where(machine => machine.Adopts && machine.Has(database))];
        if (candidates.Length == 0)
        {
            foreach (MachineFiles machine in machines.Where(static each => each.Vitals is not { IsWitness: true }))
            {
                if (machine.HasResponded)
                {
                    RequireNamed(database, machine, isDirectory);
                }
                else if (!machines.Any(static each => each.Adopts))
                {
                    throw new IOException(
                        $"Waiting for {machine.Address}, which may have the application's initial "
                            + $"{Kind(isDirectory)} {database} and has not responded. Start graft run on that machine "
                            + "too, or restart graft run with --adopt on the machine with the right data."
                    );
                }
            }

            candidates = [.. machines.Where(machine => machine.Has(database))];
        }

        return candidates.Length > 1
            ? Compare(database, candidates, machines, isDirectory)
            : candidates.FirstOrDefault();
    }

    /// <summary>
    /// For a database that was added later, chooses the machine with the file that the application used last.
    /// </summary>
    /// <param name="database">The name of the database.</param>
    /// <param name="machines">The members that can run the application.</param>
    /// <param name="lastRun">The number of the cluster's last run.</param>
    /// <param name="isDirectory">Whether the name is that of a replicated directory.</param>
    /// <returns>Null if no machine has the file.</returns>
    /// <exception cref="IOException">The application can't start yet. The message gives the reason.</exception>
    internal static MachineFiles? ChooseLater(
        string database,
        IReadOnlyList<MachineFiles> machines,
        long lastRun,
        bool isDirectory = false
    )
    {
        foreach (MachineFiles machine in machines.Where(static machine => machine.HasResponded))
        {
            RequireNamed(database, machine, isDirectory);
        }

        MachineFiles? newest = machines
            .Where(machine => machine.Has(database))
            .MaxBy(each =>
                (
                    each.LastRun,
                    each.Adopts,
                    each.InventoryOf(database)?.Fingerprints?.Count,
                    each.HasDatabaseIn(database)
                )
            );
        if (newest?.LastRun != lastRun && machines.FirstOrDefault(static each => !each.HasResponded) is { } silent)
        {
            throw new IOException(
                $"Waiting for {silent.Address}, which may have the new {Kind(isDirectory)} {database} and has "
                    + "not responded. "
                    + $"Start graft run on that machine with {Option(isDirectory)} for {database}. "
                    + "If the machine is permanently lost, remove it with graft member remove."
            );
        }

        return newest;
    }

    /// <summary>
    /// While machines are being restarted with a new directory, finds one that can keep running the application with
    /// the previous options.
    /// </summary>
    /// <param name="directories">The directories that this machine names and the cluster doesn't have.</param>
    /// <param name="replicated">The databases and directories that the cluster has.</param>
    /// <param name="machines">The members that can run the application.</param>
    /// <returns>The one of those machines that ran the application last, or null.</returns>
    internal static MachineFiles? FindUnchanged(
        string[] directories,
        string[] replicated,
        IReadOnlyList<MachineFiles> machines
    )
    {
        string[] inUse = [.. replicated.Where(name => machines.Any(machine => machine.Names(name)))];
        return machines
            .Where(machine =>
                inUse.Length > 0
                && Array.TrueForAll(inUse, machine.Names)
                && !Array.TrueForAll(directories, machine.Names)
            )
            .MaxBy(static machine => machine.LastRun);
    }

    /// <summary>Returns the option of <c>graft run</c> that names a database or a directory.</summary>
    internal static string Option(bool isDirectory) => isDirectory ? "--files" : "--database";

    private static string Kind(bool isDirectory) => isDirectory ? "directory" : "database";

    private static MachineFiles Compare(
        string name,
        MachineFiles[] candidates,
        IReadOnlyList<MachineFiles> machines,
        bool isDirectory
    )
    {
        MachineFiles[] holders = Array.FindAll(candidates, each =>
            !isDirectory || each.InventoryOf(name) is not { Fingerprints: [] }
        );
        if (holders.Length == 0)
        {
            // A package may have put a few files into the directory on every machine, so look for the one in use.
            return Array.Find(candidates, static each => each.HasAnyDatabase) ?? candidates[0];
        }

        if (holders is [var only] && only.InventoryOf(name) is not null)
        {
            return only;
        }

        string contents = string.Join(
            "; ",
            machines.Where(static each => each.HasResponded).Select(each => $"{each.Address} has {Describe(each)}")
        );
        string remedy = candidates[0].Adopts
            ? "Remove --adopt from all machines but the one with the right data, and restart them."
            : "Restart graft run with --adopt on the machine with the right data.";
        if (!Array.TrueForAll(holders, each => each.InventoryOf(name) is { Fingerprints: [_, ..] }))
        {
            throw new IOException(
                $"Graft is comparing the machines' copies of {name}: {contents}. You needn't wait for that. {remedy}"
            );
        }

        return Array.Find(holders, each =>
            Array.TrueForAll(holders, other => each.InventoryOf(name)!.Includes(other.InventoryOf(name)!))
        )
            ?? throw new IOException(
                $"The machines have different databases for {Option(isDirectory)} {name}: {contents}. {remedy} "
                    + "The other machines' files will be moved aside, not deleted."
            );

        string Describe(MachineFiles machine) =>
            !machine.Has(name)
                ? "no database"
                : machine.InventoryOf(name)?.Description ?? "files that it hasn't described yet";
    }

    private static void RequireNamed(string database, MachineFiles machine, bool isDirectory)
    {
        if (!machine.Names(database))
        {
            throw new IOException(
                $"Waiting for {machine.Address}, which may have the new {Kind(isDirectory)} {database}. "
                    + $"Restart graft run on that machine with {Option(isDirectory)} for {database}."
            );
        }
    }
}
