using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.EntityFrameworkCore.Sqlite.Infrastructure.Internal;

namespace Graft.Specification;

/// <summary>Tests the compiled models that <c>dotnet ef dbcontext optimize</c> generates.</summary>
public class CompiledModelTests(NonSharedFixture setup) : CompiledModelRelationalTestBase(setup)
{
    private const string NoProcedures = "SQLite has no stored procedures and no sequences.";

    protected override TestHelpers TestHelpers => Helpers.Instance;

    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;

    [Fact(Skip = NoProcedures)]
    public override Task ComplexTypes() => Task.CompletedTask;

    [Fact(Skip = NoProcedures)]
    public override Task Sequences() => Task.CompletedTask;

    [Fact(Skip = NoProcedures)]
    public override Task Tpc_Sprocs() => Task.CompletedTask;

    // With an empty path, the generated code is run but not compared with per-provider baseline files.
    protected override BuildSource AddReferences(BuildSource build, string filePath = "")
    {
        base.AddReferences(build, "");
        foreach (Assembly provider in (HashSet<Assembly>)[Provider.Assembly, typeof(SqliteOptionsExtension).Assembly])
        {
            build.References.Add(BuildReference.ByPath(provider.Location));
        }

        return build;
    }
}
