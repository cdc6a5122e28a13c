using Graft.Libraries;

// Arguments: a library's name, and the connection string of an empty database.
Console.WriteLine(
    args[0] switch
    {
        "DbUp" => DbUpScenario.Run(args[1]),
        "FluentMigrator" => FluentMigratorScenario.Run(args[1]),
        "linq2db" => LinqToDbScenario.Run(args[1]),
        "NHibernate" => NHibernateScenario.Run(args[1]),
        "Quartz" => await QuartzScenario.RunAsync(args[1]),
        _ => throw new ArgumentException($"There is no scenario for '{args[0]}'.", nameof(args)),
    }
);
