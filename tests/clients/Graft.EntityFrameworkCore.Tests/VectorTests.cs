using System.Runtime.InteropServices;
using Microsoft.EntityFrameworkCore;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Both mappings of <c>float[]</c> in docs/server/vector-search.md can be searched.</summary>
public sealed class VectorTests(SharedServer server)
{
    [Fact]
    [Trait("Tier", "All")]
    public void A_vector_is_JSON_by_default_and_a_blob_with_a_conversion()
    {
        using var db = new Cinema(new DbContextOptionsBuilder<Cinema>().UseGraft(server.ConnectionString).Options);
        db.Database.EnsureDeleted();
        db.Database.EnsureCreated();
        db.Database.ExecuteSql($"CREATE INDEX nearest ON Movies(libsql_vector_idx(Embedding))");
        db.AddRange(
            new Movie
            {
                Id = 1,
                Json = [0, 1, 1e-9f],
                Embedding = [1, 0.5f, 0],
            },
            new Movie
            {
                Id = 2,
                Json = [1, 0.5f, 0],
                Embedding = [0, 1, 0],
            }
        );
        db.SaveChanges();
        db.ChangeTracker.Clear();
        float[] query = [1, 0, 0];

        Movie byJson = db
            .Movies.FromSql($"SELECT * FROM Movies ORDER BY vector_distance_cos(Json, {query}) LIMIT 1")
            .Single();
        Movie byBlob = db
            .Movies.FromSql($"SELECT * FROM Movies ORDER BY vector_distance_cos(Embedding, {query}) LIMIT 1")
            .Single();

        Assert.Equal((2, 1), (byJson.Id, byBlob.Id));
        Assert.Equal(byJson.Json, byBlob.Embedding);
        Assert.Equal(
            "text blob",
            db.Database.SqlQuery<string>(
                    $"SELECT DISTINCT typeof(Json) || ' ' || typeof(Embedding) AS Value FROM Movies"
                )
                .Single()
        );
    }

    private sealed class Movie
    {
        public int Id { get; set; }

        public float[] Json { get; set; } = [];

        public float[] Embedding { get; set; } = [];
    }

    private sealed class Cinema(DbContextOptions<Cinema> options) : DbContext(options)
    {
        public DbSet<Movie> Movies => Set<Movie>();

        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder
                .Entity<Movie>()
                .Property(static movie => movie.Embedding)
                .HasColumnType("F32_BLOB(3)")
                .HasConversion(static vector => ToBytes(vector), static bytes => ToVector(bytes));

        private static byte[] ToBytes(float[] vector) => MemoryMarshal.AsBytes(vector.AsSpan()).ToArray();

        private static float[] ToVector(byte[] bytes) => MemoryMarshal.Cast<byte, float>(bytes.AsSpan()).ToArray();
    }
}
