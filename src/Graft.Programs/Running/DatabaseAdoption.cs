namespace Graft.Programs;

/// <summary>Chooses the machine whose file becomes a database that the cluster doesn't have yet.</summary>
/// <remarks>
/// SQLite files can't be merged, and a program that starts without its file creates an empty one. So the program waits
/// for every machine whose answer could change the choice.
/// </remarks>
internal static class DatabaseAdoption
{
    /// <summary>Chooses for a new cluster: the first machine that has the file.</summary>
    /// <param name="database">The name of the database.</param>
    /// <param name="machines">The machines, in the order of <c>-c</c>.</param>
    /// <returns>Null if no machine has the file.</returns>
    /// <exception cref="IOException">The program has to wait. The message says for what.</exception>
    internal static MachineFiles? ChooseAtFirstStart(string database, IReadOnlyList<MachineFiles> machines)
    {
        foreach (MachineFiles machine in machines)
        {
            if (!machine.HasAnswered)
            {
                throw new IOException(
                    $"{machine.Address} may have the database {database} that the program is to begin with, and "
                        + "hasn't answered. Start graft run there too."
                );
            }

            if (!machine.IsOldVersion)
            {
                RequireNamed(database, machine);
            }

            if (machine.Has(database))
            {
                return machine;
            }
        }

        return null;
    }

    /// <summary>Chooses for a database that was added later: the file that the program used last.</summary>
    /// <param name="database">The name of the database.</param>
    /// <param name="machines">The members that can run the program.</param>
    /// <param name="lastRun">The number of the cluster's last run.</param>
    /// <returns>Null if no machine has the file.</returns>
    /// <exception cref="IOException">The program has to wait. The message says for what.</exception>
    internal static MachineFiles? ChooseLater(string database, IReadOnlyList<MachineFiles> machines, long lastRun)
    {
        foreach (MachineFiles machine in machines.Where(static machine => machine.HasAnswered))
        {
            RequireNamed(database, machine);
        }

        MachineFiles? newest = machines.Where(machine => machine.Has(database)).MaxBy(static each => each.LastRun);
        if (newest?.LastRun != lastRun && machines.FirstOrDefault(static each => !each.HasAnswered) is { } silent)
        {
            throw new IOException(
                $"It waits for {silent.Address}, which may have the new database {database} and hasn't answered. "
                    + $"Start graft run there with --database for {database}. If that machine is lost, remove it with "
                    + "graft member remove."
            );
        }

        return newest;
    }

    private static void RequireNamed(string database, MachineFiles machine)
    {
        if (!machine.Names(database))
        {
            throw new IOException(
                $"It waits for {machine.Address}, which may have the new database {database}. "
                    + (machine.IsOldVersion ? "Upgrade Graft there, and restart" : "Restart")
                    + $" graft run on that machine with --database for {database}."
            );
        }
    }
}
