using Graft.Specification;

const string Usage = """
    Runs Entity Framework's own tests of a relational provider on Graft.EntityFrameworkCore.

      ./specification              all of them, which takes minutes
      ./specification Find Json    those with one of these words in CLASS.METHOD
      ./specification --part=2/10  the second of ten parts
      ./specification --sample     a minute of them: what ./test --long runs
      ./specification --microsoft  on Microsoft's provider for SQLite, for comparison
      ./specification --compare    runs nothing: compares the last results of both providers

    Failures that follow from SQLite's nature are listed in tools/Graft.Specification/waivers.txt.
    artifacts/specification has the last result of each test.
    """;

string[] options = [.. args.Where(static argument => argument.StartsWith('-'))];
if (options is ["--compare"] && args.Length == 1)
{
    return await Comparison.TellAsync() ? 0 : 1;
}

Provider.IsMicrosofts = options.Contains("--microsoft");
if (Selection.Read([.. args.Where(static argument => argument != "--microsoft")]) is not { } selection)
{
    Console.WriteLine(Usage);
    return options is ["--help"] or ["-h"] ? 0 : 2;
}

using var report = new Report(selection.IsWhole);
try
{
    await Runner.RunAsync(selection.Wants, report.Add);
}
finally
{
    await Databases.StopAsync();
}

return report.End() ? 0 : 1;
