module github.com/ringfence/ringfence/.ci/platforms

go 1.26.0
