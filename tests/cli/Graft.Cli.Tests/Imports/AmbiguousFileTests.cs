namespace Graft.Cli.Tests;

/// <summary>A file that can be read in two ways is refused with its line, and a flag selects each reading.</summary>
[Trait("Tier", "All")]
public sealed class AmbiguousFileTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const string Skip = "--extra-lines skip";
    private const string Keep = "--extra-lines keep";

    [Theory]
    [InlineData("csv", "id,n\n1,9\nid,n\n2,8\n", 3, Skip, 2, Keep, 3)]
    [InlineData("csv", "\"id\",n\n1,9\n\uFEFF\"id\",N\n2,8\n", 3, Skip, 2, Keep, 3)]
    [InlineData("csv", "land,2023,2024\nx,1,5\nland,2023,2024\ny,2,7\n", 3, Skip, 2, Keep, 3)]
    [InlineData("csv", "id,name\n--,----\n1,a\nid,name\n--,----\n2,b\n", 2, Skip, 2, Keep, 5)]
    [InlineData("csv", "part,mass\nname,kg\nx,1.5\ny,2\n", 2, Skip, 2, Keep, 3)]
    [InlineData("csv", "part,price,n\n,$,-\nx,1.5,3\ny,2,4\n", 2, Skip, 2, Keep, 3)]
    [InlineData("csv", "part,n\n,-\nx,3\ny,4\n", 2, Skip, 2, Keep, 3)]
    [InlineData("csv", "part,n\nx,1\ny,2\nTotal,3\n,\n", 4, Skip, 2, Keep, 3)]
    [InlineData("csv", "part,n\nx,1\nTotal,1\npart,n\ny,2\nTotal,2\n", 4, Skip, 2, Keep, 5)]
    [InlineData("csv", "Sales,January\n\nitem,n\nx,1\ny,2\n", 3, "--skip-lines 2", 2, Keep, 3)]
    [InlineData("csv", "Prices\namount\n1\n2\n", 2, "--skip-lines 1", 2, Keep, 3)]
    [InlineData("csv", "Staff,\nname,city\nada,london\n", 1, "--skip-lines=1", 1, "--header", 2)]
    [InlineData("tsv", "id\tt\ty\n1\t\"a\t9\n2\tb\t8\n3\t12\"\t7\n", 2, "--no-quotes", 3, "--multiline", 1)]
    [InlineData("csv", "a,b,c\nx,\"y,z\r\nu,v,w\"\nk,l,m\n", 2, "--no-quotes", 3, "--multiline", 2)]
    [InlineData("tsv", "site\t0\t1\nx\t0.5\t0.4\ny\t0.3\t0.2\n", 1, "--header", 2, "--no-header", 3)]
    [InlineData("csv", "0,1\nann,5\nbob,7\n", 1, "--header", 2, "--no-header", 3)]
    [InlineData("csv", ",0,1,2\n0,ann,5,9\n1,bob,7,3\n", 1, "--header", 2, "--no-header", 3)]
    [InlineData("csv", "team,10,20,30\nx,7,2,9\n", 1, "--header", 1, "--no-header", 2)]
    [InlineData("csv", "site,2024-01\nx,5\n", 1, "--header", 1, "--no-header", 2)]
    [InlineData("csv", "bolt,1800\nnut,250\n", 1, "--header", 1, "--no-header", 2)]
    [InlineData("json", """{"n":2,"data":{"items":[{"a":1},{"a":2}]}}""", 1, "--rows data.items", 2, "--rows .", 1)]
    [InlineData("json", """[{"results":[{"a":1},{"a":2}],"success":true}]""", 1, "--rows results", 2, "--rows .", 1)]
    public async Task The_refusal_names_the_line_and_both_flags(
        string format,
        string text,
        int line,
        string flag,
        int rows,
        string otherFlag,
        int otherRows
    )
    {
        string refusal = await RefuseAsync(format, text);

        Assert.Matches($@"line {line}\b", refusal);
        Assert.Contains(flag.Split('=')[0], refusal, StringComparison.Ordinal);
        Assert.Contains(otherFlag, refusal, StringComparison.Ordinal);
        Assert.Equal($"{rows}", await CountAsync(format, text, flag.Split(' ')));
        Assert.Equal($"{otherRows}", await CountAsync(format, text, otherFlag.Split(' ')));
    }

    [Theory]
    [InlineData("csv", "a,b\nx,y\nb,a\nz,w\n", "line 3 repeats the header's names in another order")]
    [InlineData("json", """{"a":{"0":1,"1":2},"b":{"0":3,"1":4}}""", "convert the file to a list of objects")]
    [InlineData("json", "{\n \"a\": 1\n}\n{\n \"a\": 'x'\n}\n", "line 5 is not valid JSON at ''x''")]
    [InlineData("jsonl", "{\"a\":1}\n{\"a\":", "line 2 is not valid JSON, because it ends inside a value")]
    public async Task A_file_that_needs_an_edit_is_refused_with_the_cause(string format, string text, string cause) =>
        Assert.Contains(cause, await RefuseAsync(format, text), StringComparison.Ordinal);

    [Theory]
    [InlineData("csv", "name,address\nann,\"1 Main St\nSpringfield, IL\"\n", 1)]
    [InlineData("csv", "id,text\n1,\"one\ntwo,three\"\n", 1)]
    [InlineData("csv", "a,b\n-,-\n1,2\n3,4\n", 3)]
    [InlineData("csv", "name,score\nann,N/A\nbob,5\ncy,7\n", 3)]
    [InlineData("csv", "boss,name,pay\n,ann,N/A\nann,bob,5\nann,cy,7\n", 3)]
    [InlineData("csv", "id,score\n1,absent\n2,5\n3,7\n", 3)]
    [InlineData("csv", "1,2,3\n4,5,6\n", 2)]
    [InlineData("csv", "0,1\n0,2\n", 2)]
    [InlineData("csv", "sex,n\nf,1\nTotal,1\nf,2\nTotal,2\n", 4)]
    [InlineData("csv", "a,b\n1,2\n,\n3,4\n,\n", 2)]
    [InlineData("csv", "a,b\n1,2\n,\n3,4\n", 3, "--keep-empty-rows")]
    [InlineData("json", """{"id":1,"tags":["a","b"]}""", 1)]
    [InlineData("jsonl", "{\"id\":1,\"items\":[{\"a\":1}]}\n{\"id\":2,\"items\":[]}\n", 2)]
    [InlineData("json", "{\n  \"id\": 1\n}\n{\n  \"id\": 2\n}\n", 2)]
    public async Task An_ordinary_file_is_imported(string format, string text, int rows, params string[] flags) =>
        Assert.Equal($"{rows}", await CountAsync(format, text, flags));

    [Fact]
    public async Task A_table_with_the_keys_of_an_object_shows_that_the_object_is_a_row()
    {
        await server.WriteAsync("DROP TABLE IF EXISTS t; CREATE TABLE t(id, items)");

        await server.RunAsync(0, "import", await server.SaveAsync("t.json", """{"id":1,"items":[{"a":1}]}"""));

        Assert.Equal("1", await server.ReadAsync("SELECT json_array_length(items) FROM t"));
    }

    private async Task<string> RefuseAsync(string format, string text)
    {
        TestTerminal import = await ImportAsync(2, format, text, []);
        Assert.Equal("0", await server.ReadAsync("SELECT count(*) FROM sqlite_master WHERE name = 't'"));
        return string.Join(' ', import.Talk.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries));
    }

    private async Task<string> CountAsync(string format, string text, string[] flags)
    {
        await ImportAsync(0, format, text, flags);
        return await server.ReadAsync("SELECT count(*) FROM t");
    }

    private async Task<TestTerminal> ImportAsync(int code, string format, string text, string[] flags)
    {
        await server.WriteAsync("DROP TABLE IF EXISTS t");
        return await server.RunAsync(code, ["import", await server.SaveAsync($"t.{format}", text), .. flags]);
    }
}
