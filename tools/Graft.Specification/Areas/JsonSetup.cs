using Microsoft.EntityFrameworkCore.TestModels.JsonQuery;

namespace Graft.Specification;

public class JsonSetup : JsonQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    /// <summary>
    /// Excludes nested collections in JSON, which Entity Framework's SQLite provider doesn't support.
    /// </summary>
    internal static void IgnoreNestedCollections(ModelBuilder modelBuilder)
    {
        string[] nested =
        [
            .. typeof(JsonOwnedAllTypes)
                .GetProperties()
                .Select(property => property.Name)
                .Where(name => name.EndsWith("CollectionCollection", StringComparison.Ordinal)),
        ];
        modelBuilder.Entity<JsonEntityAllTypes>(entity =>
        {
            Array.ForEach(nested, name => entity.Ignore(name));
            entity.OwnsOne(types => types.Reference, one => Array.ForEach(nested, name => one.Ignore(name)));
            entity.OwnsMany(types => types.Collection, each => Array.ForEach(nested, name => each.Ignore(name)));
        });
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
    {
        base.OnModelCreating(modelBuilder, context);
        IgnoreNestedCollections(modelBuilder);
    }
}
